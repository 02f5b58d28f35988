/**
 * The adapter for `@upstash/redis`, which talks HTTP. It calls the client's private HTTP layer, so that
 * replies are not parsed as JSON and commands are neither pipelined nor resent.
 */

import { type Client, wireArguments } from './client.ts';
import { clientError } from './client-error.ts';
import { POLLING_ONLY } from './polling-only.ts';

/** A `Redis` client of `@upstash/redis`. */
export interface UpstashLike {
  createScript(script: string): unknown;
}

/** The client's HTTP layer, below JSON parsing and automatic pipelining. */
interface Requester {
  request(request: { body: string[] }): Promise<{ result?: unknown; error?: string }>;
  readonly options?: { readonly signal?: { readonly aborted?: boolean } };
}

const NO_RETRIES = { attempts: 0, backoff: () => 0 };

/**
 * Adapts a client of `@upstash/redis`, and sends each command as one HTTP request. Waiters poll, so they are
 * not served in order. Requests may overtake each other, which rules out the option `minReplicas`.
 * @example
 * import { fromUpstash } from 'holdfast';
 *
 * declare const client: Parameters<typeof fromUpstash>[0]; // Redis.fromEnv()
 * const holdfast = new Holdfast(fromUpstash(client), { prefix: 'lock' });
 */
export function fromUpstash(client: UpstashLike): Client {
  const own = (client as { client?: Requester }).client;
  if (typeof own?.request !== 'function')
    throw clientError(
      'client: this version of @upstash/redis is not supported; Holdfast is tested with 1.41',
    );
  const requester = withoutRetries(own);
  const isAborted = () => own.options?.signal?.aborted === true;
  return {
    kind: '@upstash/redis',
    keyPrefix: '',
    cluster: false,
    unsharded: true,
    get state() {
      return isAborted() ? 'closed' : 'usable';
    },
    drops: 0,
    async send(command) {
      const body = [command.name, ...wireArguments(command)];
      const { result, error } = await requester.request({ body }).catch(rethrowWithoutCommand);
      // The client reports an aborted request as a successful reply.
      if (isAborted()) throw new Error("the client's signal was aborted");
      if (error || result === undefined) throw new Error(error || 'the HTTP response has no result');
      return result;
    },
    openSubscriber: async () => POLLING_ONLY,
    detach() {},
  };
}

/**
 * Turns off the client's retries for Holdfast's commands only. Holdfast retries by itself, because it has to
 * know when a command may have run twice. Unlike a copy, a proxy shares the read-your-writes token with the
 * user's own commands.
 */
function withoutRetries(requester: Requester): Requester {
  if (!('retry' in requester)) return requester;
  return new Proxy(requester, {
    get: (target, key) => (key === 'retry' ? NO_RETRIES : Reflect.get(target, key)),
  });
}

/**
 * Strips the command that the client appends to a server error: it contains the holderId and the user's data.
 */
function rethrowWithoutCommand(error: unknown): never {
  const [reply, command] = error instanceof Error ? error.message.split(', command was: ') : [];
  throw command === undefined ? error : new Error(reply);
}
