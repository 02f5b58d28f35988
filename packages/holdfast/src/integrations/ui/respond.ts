/** Handles the requests of the dashboard, whichever HTTP server received them. */
import { createHash } from 'node:crypto';
import {
  type HttpRequest,
  type Refusal,
  type Rules,
  refuseChange,
  refuseHost,
  refuseRead,
} from './access.ts';
import type { Details } from './details.ts';
import { PAGE } from './generated.ts';
import type { Watch } from './watch.ts';

/** The body of an event stream: calls `send` with each text, until the function that it returns is called. */
type Stream = (send: (text: string) => void) => () => void;

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Stream;
}

export interface Parts {
  readonly rules: Rules;
  readonly watch: Watch;
  readonly details: Details;
  /** The name of the server on the dashboard. */
  readonly title: string;
}

/** How often an idle stream sends a comment, so that no proxy closes it. */
const KEEP_ALIVE_MS = 15_000;
const POLL_INTERVAL_MS = 1_000;
/** How many locks the drawing of who waits for whom shows. */
const DRAWN = 40;

const SAFE = {
  'cache-control': 'no-store',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
};

export async function respond(request: HttpRequest, parts: Parts): Promise<HttpResponse> {
  const { rules } = parts;
  const refused = refuseHost(request, rules);
  if (refused !== undefined) return refusal(refused);
  const last = request.path.split('/').at(-1);
  if (last === 'release') return refusal(refuseChange(request, rules)) ?? (await release(request, parts));
  if (last === 'events') return refusal(refuseRead(request, rules)) ?? events(request, parts);
  if (request.method !== 'GET' && request.method !== 'HEAD')
    return refusal({ status: 405, why: 'this page is only read' });
  return page(parts);
}

function refusal(refused: Refusal): HttpResponse;
function refusal(refused: Refusal | undefined): HttpResponse | undefined;
function refusal(refused: Refusal | undefined): HttpResponse | undefined {
  return refused && json({ error: refused.why }, refused.status);
}

function json(value: unknown, status = 200): HttpResponse {
  return { status, headers: { ...SAFE, 'content-type': 'application/json' }, body: JSON.stringify(value) };
}

const hashOf = (text: string) => `'sha256-${createHash('sha256').update(text).digest('base64')}'`;

/** The dashboard is a single document that loads nothing else. Its policy allows the browser to run only this script. */
function page({ rules, watch, title }: Parts): HttpResponse {
  const settings = JSON.stringify({
    title,
    release: rules.release,
    startedAt: watch.startedAt,
    // If reading needs no token, the dashboard contains it, so that its buttons work. Otherwise the browser has it from the dashboard's address.
    ...(rules.tokenFor === 'changes' && rules.release && { token: rules.token }),
  });
  const policy = [
    "default-src 'none'",
    `script-src ${hashOf(PAGE.script)}`,
    `style-src ${hashOf(PAGE.style)}`,
    "connect-src 'self'",
    'img-src data:',
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ];
  const escaped = settings.replace(/[&<>"]/g, (one) => `&#${one.charCodeAt(0)};`);
  return {
    status: 200,
    headers: {
      ...SAFE,
      'content-type': 'text/html; charset=utf-8',
      'content-security-policy': policy.join('; '),
      'x-frame-options': 'DENY',
    },
    body: PAGE.html
      .replace('SETTINGS', () => escaped)
      .replace('STYLE', () => PAGE.style)
      .replace('SCRIPT', () => PAGE.script),
  };
}

function events({ query }: HttpRequest, { watch, details }: Parts): HttpResponse {
  const name = query.get('name');
  const headers = {
    ...SAFE,
    // `no-transform`: a proxy that compresses a stream would hold it back until it has enough data.
    'cache-control': 'no-store, no-transform',
    'content-type': 'text/event-stream',
    'x-accel-buffering': 'no',
  };
  const body: Stream = (send) => {
    const emit = (event: string) => (value: unknown) =>
      send(`event: ${event}\ndata: ${JSON.stringify(value)}\n\n`);
    const keepAlive = setInterval(() => send(':\n\n'), KEEP_ALIVE_MS);
    const one = async (its: string) =>
      await details.of(its).catch((error: Error) => ({ name: its, problem: error.message }));
    const end =
      name !== null
        ? repeat(() => one(name), emit('lock'))
        : query.has('waits')
          ? repeat(() => details.contendedLocks(watch.mostContended(DRAWN)), emit('waits'))
          : watch.view(emit('change'));
    return () => {
      clearInterval(keepAlive);
      end();
    };
  };
  return { status: 200, headers, body };
}

/** Sends the result of `read` every second. */
function repeat(read: () => Promise<unknown>, emit: (value: unknown) => void): () => void {
  let over = false;
  let timer: NodeJS.Timeout | undefined;
  const poll = async () => {
    const seen = await read();
    if (over) return;
    emit(seen);
    timer = setTimeout(poll, POLL_INTERVAL_MS);
  };
  void poll();
  return () => {
    over = true;
    clearTimeout(timer);
  };
}

async function release(request: HttpRequest, { details }: Parts): Promise<HttpResponse> {
  const name = request.query.get('name') ?? '';
  const fencingToken = Number(request.query.get('fencingToken'));
  if (name === '' || !Number.isSafeInteger(fencingToken) || fencingToken <= 0)
    return json({ error: 'which lease? Say name and fencingToken' }, 400);
  try {
    return json(await details.release(name, fencingToken, request));
  } catch (error) {
    return json({ error: (error as Error).message }, 502);
  }
}
