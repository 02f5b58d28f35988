/** `holdfast release`. */
import { once } from 'node:events';
import { createInterface } from 'node:readline/promises';
import type { ForceReleaseOutcome, Holdfast } from 'holdfast';
import { type AdminSession, type ConnectionOptions, openSession } from '../connect/session.ts';
import { formatDuration } from '../format/duration.ts';
import { EXIT } from '../format/exit.ts';
import { usage } from '../format/failure.ts';
import { visible } from '../format/printable.ts';
import { note } from '../format/report.ts';
import { jsonDocument } from '../format/table.ts';
import { logForcedRelease } from '../inspect/audit-log.ts';
import type { Entry, Holder } from '../inspect/overview.ts';
import { lookUp } from '../inspect/show.ts';
import type { Kind } from '../internal.ts';
import { formatProcess } from '../run/busy.ts';

export interface ReleaseOptions extends ConnectionOptions {
  readonly holder?: string;
  readonly force?: true;
  readonly yes?: true;
}

/** A lease to release. Without a holder and a token it is the lock of another library. */
interface Target {
  readonly holder: string | undefined;
  readonly fencingToken: number | undefined;
  readonly text: string;
}

export async function release(name: string, options: ReleaseOptions): Promise<number> {
  if (options.holder === undefined && options.force !== true)
    throw usage('specify --holder ID (see "holdfast show"), or --force to release any holder');
  if (options.holder !== undefined && options.force)
    throw usage('--holder and --force are mutually exclusive');
  await using session = await openSession(options);
  const entry = await lookUp(session, name);
  const targets = targetsOf(entry, options);
  if (targets.length === 0) return nothingToRelease(entry, options);
  const prompts = !options.yes && process.stdin.isTTY;
  if (prompts || !options.json) process.stderr.write(plan(entry, targets));
  // Non-interactive calls need no confirmation.
  if (prompts && !(await confirmed())) {
    note('cancelled; nothing released', options.json);
    return EXIT.found;
  }
  const done = [];
  for (const target of targets) done.push(await forceRelease(session, entry, target));
  if (options.json) process.stdout.write(jsonDocument({ name, released: done }));
  else for (const { outcome, text } of done) process.stdout.write(`${text}: ${OUTCOMES[outcome]}\n`);
  return done.every(({ outcome }) => outcome === 'released' || outcome === 'handedOff')
    ? EXIT.ok
    : EXIT.found;
}

function targetsOf(entry: Entry, { holder: wanted }: ReleaseOptions): Target[] {
  const matches = (one: Holder) =>
    wanted === undefined ||
    [one.holder.clientId, `${one.holder.host}/${one.holder.pid}`, String(one.fencingToken)].includes(wanted);
  const known = entry.holders.filter(matches).map((one) => ({
    holder: formatProcess(one.holder),
    fencingToken: one.fencingToken,
    text: leaseText(entry, one),
  }));
  const foreign = entry.held > 0 && entry.holders.length === 0 && wanted === undefined;
  return foreign
    ? [{ holder: undefined, fencingToken: undefined, text: `${visible(entry.name)}, ${entry.note}` }]
    : known;
}

function leaseText(
  { name, kind }: Entry,
  { holder, heldForMs, permits, fencingToken, mode }: Holder,
): string {
  const part =
    kind === 'semaphore'
      ? `${permits} ${permits === 1 ? 'permit' : 'permits'} of `
      : mode === undefined
        ? ''
        : `${mode} lock on `;
  const what = part + visible(name);
  return `${what}, held by ${formatProcess(holder)} for ${formatDuration(heldForMs)}, token ${fencingToken}`;
}

function nothingToRelease({ name, held }: Entry, { holder, json }: ReleaseOptions): number {
  const why = held === 0 ? 'not held' : `not held by ${holder} (see "holdfast show")`;
  note(`${visible(name)}: ${why}; nothing released`, json);
  if (json) process.stdout.write(jsonDocument({ name, released: [] }));
  return EXIT.found;
}

function plan({ queue, queueLength }: Entry, targets: readonly Target[]): string {
  const [next] = queue;
  const then =
    next === undefined
      ? 'There are no waiters.'
      : `Next in the queue: ${formatProcess(next.waiter)}, waiting for ${formatDuration(next.waitedMs)} (${queueLength} waiting).`;
  return [
    ...targets.map(({ text }) => `About to release ${text}.`),
    then,
    targets.some(({ fencingToken }) => fencingToken === undefined)
      ? 'The holder will not be notified and may keep running.'
      : 'The holder may keep running until its next renewal fails.',
    '',
  ].join('\n');
}

async function confirmed(): Promise<boolean> {
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  try {
    // On Ctrl-C, Ctrl-D or a closed terminal, the prompt either rejects or never settles.
    const answer = lines.question('Release it? [y/N] ').catch(() => '');
    const closed = once(lines, 'close').then(() => '');
    return /^y(es)?$/i.test((await Promise.race([answer, closed])).trim());
  } finally {
    lines.close();
  }
}

const OUTCOMES: Record<ForceReleaseOutcome, string> = {
  released: 'released',
  handedOff: 'released, and handed to the next waiter',
  expired: 'already expired; nothing released',
  lost: 'the holder has changed; nothing released',
};

type Force = (
  holdfast: Holdfast,
  name: string,
  fencingToken: number | undefined,
) => Promise<ForceReleaseOutcome>;

/** The call that releases each kind. Only a lock can have no token, if it belongs to another library. */
const FORCE: Record<Kind, Force> = {
  lock: (holdfast, name, token) => holdfast.lock(name).forceRelease(token),
  semaphore: (holdfast, name, token = 0) => holdfast.semaphore(name).forceRelease(token),
  'read-write lock': (holdfast, name, token = 0) => holdfast.readWrite(name).forceRelease(token),
};

async function forceRelease(
  session: AdminSession,
  { name, kind }: Entry,
  { holder, fencingToken, text }: Target,
) {
  const outcome = await FORCE[kind](session.holdfast, name, fencingToken);
  const logged = await logForcedRelease(session, { name, outcome, holder, fencingToken });
  if (logged === 0) note('could not write the audit log (requires XADD on holdfast:trace)');
  return { outcome, holder, fencingToken, text };
}
