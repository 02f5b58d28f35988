/**
 * Handles the requests of the dashboard, whichever HTTP server received them. The dashboard can be mounted
 * under any path, so only the last segment selects the response:
 *
 *     release          force-releases one lease
 *     events           server-sent events with the list of locks
 *     events?name=…    the same with the details of one lock
 *     events?processes the same with the processes that hold or wait, for the search
 *     events?waits     the same with the wait-for graph
 *     anything else    the page
 */
import { createHash } from 'node:crypto';
import { onAbort } from '../../util/abort.ts';
import {
  type HttpRequest,
  loginToken,
  type Rejection,
  type Rules,
  rejectChange,
  rejectHost,
  rejectRead,
} from './access.ts';
import type { Details, ReleaseReply } from './details.ts';
import { PAGE } from './generated.ts';
import type { ErrorReply, Events, Problem, Settings } from './messages.ts';
import { pageQueryOf } from './paging.ts';
import type { Watch } from './watch.ts';

/**
 * An event stream. It writes with `send` until the returned function is called, and calls `end` when the
 * dashboard is closed.
 */
type Stream = (send: (text: string) => void, end: () => void) => () => void;

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Stream;
}

/** The parts of one `Dashboard` that its requests need. */
export interface Parts {
  readonly rules: Rules;
  readonly watch: Watch;
  readonly details: Details;
  /** Aborts when the dashboard is closed. */
  readonly closed: AbortSignal;
  /** The name of the server on the dashboard. Like `prefix`, it is sent only to those who may read. */
  readonly title: string;
  /** The `prefix` option as the user gave it, which the page displays. */
  readonly prefix: string | undefined;
}

/** How often a stream sends a comment, so that the browser can detect a dead connection. */
const KEEP_ALIVE_MS = 2_000;
const POLL_INTERVAL_MS = 1_000;

const SECURITY_HEADERS = {
  'cache-control': 'no-store',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
};

export async function respond(request: HttpRequest, parts: Parts): Promise<HttpResponse> {
  const { rules } = parts;
  const rejection = rejectHost(request, rules);
  if (rejection !== undefined) return errorResponse(rejection);
  if (parts.closed.aborted) return errorResponse({ status: 503, message: 'the dashboard has been closed' });
  const endpoint = request.path.split('/').at(-1);
  if (endpoint === 'release')
    return errorResponse(rejectChange(request, rules)) ?? (await release(request, parts));
  if (endpoint === 'events') return errorResponse(rejectRead(request, rules)) ?? events(request, parts);
  if (request.method !== 'GET' && request.method !== 'HEAD')
    return errorResponse({ status: 405, message: 'method not allowed; use GET' });
  return page(parts);
}

function errorResponse(rejection: Rejection): HttpResponse;
function errorResponse(rejection: Rejection | undefined): HttpResponse | undefined;
function errorResponse(rejection: Rejection | undefined): HttpResponse | undefined {
  return rejection && json({ error: rejection.message }, rejection.status);
}

function json(value: ReleaseReply | ErrorReply, status = 200): HttpResponse {
  return {
    status,
    headers: { ...SECURITY_HEADERS, 'content-type': 'application/json' },
    body: JSON.stringify(value),
  };
}

const hashOf = (text: string) => `'sha256-${createHash('sha256').update(text).digest('base64')}'`;

/**
 * Builds the page, a single document that loads no other file. Its content security policy allows only the
 * script and the style that it contains.
 */
function page({ rules }: Parts): HttpResponse {
  const settings = JSON.stringify({
    release: rules.release,
    token: loginToken(rules),
  } satisfies Settings);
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
  const content: Record<string, string> = { SETTINGS: escaped, STYLE: PAGE.style, SCRIPT: PAGE.script };
  return {
    status: 200,
    headers: {
      ...SECURITY_HEADERS,
      'content-type': 'text/html; charset=utf-8',
      'content-security-policy': policy.join('; '),
      'x-frame-options': 'DENY',
    },
    // All placeholders are replaced in one pass, because what replaces one may contain the name of another.
    body: PAGE.html.replace(/SETTINGS|STYLE|SCRIPT/g, (placeholder) => content[placeholder] ?? ''),
  };
}

function events({ method, query }: HttpRequest, parts: Parts): HttpResponse {
  const headers = {
    ...SECURITY_HEADERS,
    // Without `no-transform`, a proxy that compresses the stream would buffer it until it has enough data.
    'cache-control': 'no-store, no-transform',
    'content-type': 'text/event-stream',
    'x-accel-buffering': 'no',
  };
  if (method === 'HEAD') return { status: 200, headers, body: '' };
  const body: Stream = (send, end) => {
    const emit = (event: string) => (value: unknown) =>
      send(`event: ${event}\ndata: ${JSON.stringify(value)}\n\n`);
    const keepAlive = setInterval(() => send(':\n\n'), KEEP_ALIVE_MS);
    const stop = follow(query, parts, emit);
    const stopListening = onAbort(parts.closed, () => queueMicrotask(end));
    return () => {
      clearInterval(keepAlive);
      stopListening();
      stop();
    };
  };
  return { status: 200, headers, body };
}

/** Emits the events that the query asks for, until the returned function is called. */
function follow(
  query: URLSearchParams,
  { watch, details, title, prefix }: Parts,
  emit: <Name extends keyof Events>(event: Name) => (value: Events[Name]) => void,
): () => void {
  const name = query.get('name');
  if (name !== null) {
    const pages = { holders: pageQueryOf(query, 'holders'), queue: pageQueryOf(query, 'queue') };
    return repeat(() => details.of(name, pages), emit('lock'));
  }
  if (query.has('waits')) return followGraph(watch, emit('waits'));
  if (query.has('processes')) return repeat(() => watch.directory(), emit('processes'));
  return watch.view((change) => emit('change')({ ...change, title, prefix }));
}

/** Emits the graph after each poll of the list, so that the two agree. */
function followGraph(watch: Watch, emit: (value: Events['waits']) => void): () => void {
  let state: 'idle' | 'reading' | 'stopped' = 'idle';
  const send = (value: Events['waits']) => {
    if (state === 'stopped') return;
    state = 'idle';
    emit(value);
  };
  const stop = watch.view(({ nowMs, problem }) => {
    if (state !== 'idle' || (nowMs === 0 && problem === undefined)) return;
    state = 'reading';
    const graph = problem === undefined ? watch.waitGraph() : Promise.resolve({ problem });
    graph.then(send, (error: Error) => send({ problem: error.message }));
  });
  return () => {
    state = 'stopped';
    stop();
  };
}

/** Emits the result of `read`, or its error, every second until the returned function is called. */
function repeat<T>(read: () => Promise<T>, emit: (value: NoInfer<T> | Problem) => void): () => void {
  let stopped = false;
  let timer: NodeJS.Timeout | undefined;
  const poll = async () => {
    const result = await read().catch((error: Error) => ({ problem: error.message }));
    if (stopped) return;
    emit(result);
    timer = setTimeout(poll, POLL_INTERVAL_MS);
  };
  void poll();
  return () => {
    stopped = true;
    clearTimeout(timer);
  };
}

async function release(request: HttpRequest, { details }: Parts): Promise<HttpResponse> {
  const name = request.query.get('name') ?? '';
  const fencingToken = Number(request.query.get('fencingToken'));
  if (name === '' || !Number.isSafeInteger(fencingToken) || fencingToken <= 0)
    return json({ error: 'name and fencingToken are required' }, 400);
  try {
    return json(await details.release(name, fencingToken, request));
  } catch (error) {
    return json({ error: (error as Error).message }, 502);
  }
}
