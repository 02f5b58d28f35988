/**
 * One caller's loop through the calls that take a function, and through `close()`. Each call has its own name.
 * The work lasts until its signal aborts and then needs time to stop, which only the resource sees.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { aborted } from '@holdfast/testkit';
import type { Holdfast } from 'holdfast';
import { stopMsOf } from '../cooldown.ts';
import { type Caller, recordRejection } from './caller.ts';
import type { StoppingCall } from './settings.ts';

interface Stage {
  readonly holdfast: Holdfast;
  /** Creates a further instance with the same settings. */
  readonly open: () => Holdfast;
  readonly name: string;
  readonly options: { readonly waitMs: number; readonly signal: AbortSignal };
  readonly work: (held: { readonly signal: AbortSignal }) => Promise<void>;
}

/** How long a holder works before it closes its instance. */
const CLOSE_AFTER_MS = 300;

const CALLS: Readonly<Record<StoppingCall, (stage: Stage) => Promise<unknown>>> = {
  use: ({ holdfast, name, work, options }) => holdfast.lock(name).use(work, options),
  all: ({ holdfast, name, work, options }) => holdfast.all([name, `${name}:other`]).use(work, options),
  lead: ({ holdfast, name, work, options: { signal } }) => holdfast.lead(name, work, { signal }),
  'close-use': async ({ open, name, work, options }) => {
    await using own = open();
    await own.lock(name).use((lease) => Promise.all([work(lease), closeSoon(own)]), options);
  },
  'close-acquire': async ({ open, name, work, options }) => {
    await using own = open();
    await Promise.all([work(await own.lock(name).acquire(options)), closeSoon(own)]);
  },
  localTurns: ({ holdfast, name, work, options }) =>
    holdfast.lock(name, { localTurns: true }).use(work, options),
  transact: ({ holdfast, name, work, options }) =>
    holdfast.lock(name).transact([], (_, tx) => work(tx), options),
  singleFlight: ({ holdfast, name, work, options }) => holdfast.singleFlight(name, work, options),
};

const closeSoon = (holdfast: Holdfast): Promise<void> => sleep(CLOSE_AFTER_MS).then(() => holdfast.close());

export async function runStopper(
  instances: Pick<Stage, 'holdfast' | 'open'>,
  caller: Caller,
  call: StoppingCall,
  name: string,
): Promise<void> {
  const { settings, resource, record, random, shutdown } = caller;
  const running = new Set<Promise<void>>();
  async function visit(signal: AbortSignal): Promise<void> {
    const access = { id: caller.nextId(), name, permits: 1, slots: [] };
    await resource.write({ ...access, what: 'enter' });
    await aborted(AbortSignal.any([signal, shutdown]));
    if (!caller.ending()) {
      record('stopping', { id: access.id });
      await sleep(stopMsOf(settings.ttlMs, random));
    }
    await resource.write({ ...access, what: 'leave' });
  }
  const work: Stage['work'] = ({ signal }) => {
    const visiting = visit(signal);
    running.add(visiting);
    return visiting;
  };
  const options = { waitMs: settings.waitMs, signal: shutdown };
  while (!caller.ending()) {
    const calledAt = performance.now();
    await CALLS[call]({ ...instances, name, work, options }).catch((error: Error) => {
      if (error.name !== 'LeaseLostError' && error !== shutdown.reason)
        recordRejection(caller, call, error, calledAt);
    });
    // A caller of `singleFlight` may leave before its function has ended.
    await Promise.all(running);
    running.clear();
  }
}
