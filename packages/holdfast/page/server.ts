/** The browser's requests: event streams and forced releases. */
import type { ReleaseReply } from '../src/integrations/ui/details.ts';
import type { ErrorReply } from '../src/integrations/ui/messages.ts';
import { settings } from './data.ts';
import { decodeLeniently } from './route.ts';

const STORAGE_KEY = 'holdfast token';
const RECONNECT_MS = 2_000;
/** The server sends something every 2 s. */
const SILENCE_MS = 7_000;
/** A release takes several commands, each with its own timeout. */
const RELEASE_TIMEOUT_MS = 20_000;
const NO_RESPONSE = 'the dashboard server is not responding';
const URL_TOO_LONG = [414, 431];
const NAME_TOO_LONG = 'this name is too long for a URL of this web server; use the holdfast command instead';

/** Characters that no token has. They would make `fetch` throw. */
const NOT_IN_A_TOKEN = /[^ -~\xa0-\xff]/g;

function tokenIn(url: string): string | undefined {
  const [, encoded] = /#token=(.+)/.exec(url) ?? [];
  return encoded && decodeLeniently(encoded);
}

/** The URL fragment reaches no server or log. The token is removed from it right away. */
function takeToken(): string {
  if (location.hash.startsWith('#token=')) {
    sessionStorage.setItem(STORAGE_KEY, tokenIn(location.hash) ?? '');
    history.replaceState(null, '', `${location.pathname}${location.search}`);
  }
  return settings.token ?? sessionStorage.getItem(STORAGE_KEY) ?? '';
}

/** Loads the page again with this token, or with the one in this URL. */
export function useToken(tokenOrUrl: string): void {
  sessionStorage.setItem(STORAGE_KEY, tokenIn(tokenOrUrl) ?? tokenOrUrl);
  location.reload();
}

const token = takeToken().replace(NOT_IN_A_TOKEN, '?');
// Opening a URL that differs only in its token, as after a restart of `holdfast ui`, does not load the page
// again.
window.addEventListener('hashchange', () => location.hash.startsWith('#token=') && location.reload());
const base = location.pathname.replace(/\/$/, '');
/** Whether this tab has been given a token, right or wrong. */
export const hasToken = token !== '';
const headers = { 'x-holdfast-token': token };

interface Listener<Message = unknown> {
  event(message: Message): void;
  problem(text: string): void;
  /** Called before `problem` if the dashboard has refused the token. */
  refused?(text: string): void;
}

/**
 * Follows an event stream until the returned function is called, and reconnects after a failure.
 * `EventSource` cannot send the token. Hidden tabs disconnect, because browsers allow only six connections
 * per server.
 */
export function follow<Message>(query: string, listener: Listener<Message>): () => void {
  let stopped = false;
  let connection = new AbortController();
  const pause = () => document.hidden && connection.abort();
  document.addEventListener('visibilitychange', pause);
  const run = async () => {
    while (!stopped) {
      await whenVisible();
      if (stopped) return;
      connection = new AbortController();
      const problem = await listen(query, listener, connection).catch(() => NO_RESPONSE);
      if (stopped || document.hidden) continue;
      // After a clean end, another replica may take over, so only a failed reconnect is reported.
      if (problem !== undefined) listener.problem(problem);
      await new Promise((resolve) =>
        setTimeout(resolve, problem === undefined ? RECONNECT_MS / 8 : RECONNECT_MS),
      );
    }
  };
  void run();
  return () => {
    stopped = true;
    connection.abort();
    document.removeEventListener('visibilitychange', pause);
  };
}

/** Resolves when this tab is in the foreground. */
function whenVisible(): Promise<void> {
  return new Promise((resolve) => {
    const check = () => {
      if (document.hidden) return;
      document.removeEventListener('visibilitychange', check);
      resolve();
    };
    document.addEventListener('visibilitychange', check);
    check();
  });
}

/** Resolves with the server's refusal, or with `undefined` when the stream ends. */
async function listen(
  query: string,
  listener: Listener,
  connection: AbortController,
): Promise<string | undefined> {
  const withTimeout = <T>(step: Promise<T>): Promise<T> => {
    const timer = setTimeout(() => connection.abort(), SILENCE_MS);
    return step.finally(() => clearTimeout(timer));
  };
  const response = await withTimeout(fetch(`${base}/events${query}`, { headers, signal: connection.signal }));
  if (query !== '' && URL_TOO_LONG.includes(response.status)) return NAME_TOO_LONG;
  if (response.body === null || !response.headers.get('content-type')?.startsWith('text/event-stream')) {
    // An expired login typically redirects to an HTML page.
    const { error } = (await withTimeout(response.json()).catch(() => ({}))) as Partial<ErrorReply>;
    if (response.status === 401 && error?.includes('#token=')) listener.refused?.(error);
    return error ?? unexpected(response);
  }
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  for (;;) {
    const { done, value } = await withTimeout(reader.read());
    if (done || connection.signal.aborted) return undefined;
    // Not a regular expression: those also treat U+2028 and U+2029 in a lock name as line ends.
    const lines = (text + value).split('\n');
    text = lines.pop() ?? '';
    for (const line of lines) if (line.startsWith('data: ')) listener.event(JSON.parse(line.slice(6)));
  }
}

function unexpected({ status }: Response): string {
  return `unexpected response (HTTP ${status}); try reloading`;
}

type AnyReply = Partial<ReleaseReply & ErrorReply>;

export async function release(name: string, fencingToken: number): Promise<AnyReply> {
  const query = new URLSearchParams({ name, fencingToken: String(fencingToken) });
  const request = { method: 'POST', headers, signal: AbortSignal.timeout(RELEASE_TIMEOUT_MS) };
  const unknown = (reason: string) => ({
    error: `It is not known whether the lease was released: ${reason}`,
  });
  const response = await fetch(`${base}/release?${query}`, request).catch(() => undefined);
  if (response === undefined) return unknown(NO_RESPONSE);
  // A proxy or an expired login replies with an HTML page.
  const reply = (await response.json().catch(() => ({}))) as AnyReply;
  if (reply.outcome !== undefined) return reply;
  const reason = reply.error ?? unexpected(response);
  const isRefused = response.status >= 400 && response.status < 500;
  return isRefused ? { error: `Refused, so nothing was released: ${reason}` } : unknown(reason);
}
