/** `holdfast/shutdown`: lets running work finish after SIGTERM or Ctrl-C. */
// This is the `Server` of node:net, since Hono's serve() is declared to return any kind of server.
import type { Server } from 'node:net';
import type { HoldfastLocks } from '../../holdfast-locks.ts';
import { checkKeys, integer, MAX_WAIT_MS, shown } from '../../options/values.ts';
import { argumentError } from '../../util/argument-errors.ts';
import { isGeneratorFunction } from '../../util/stream-kind.ts';
import { checkInstance } from '../check-instance.ts';
import { Connections } from './connections.ts';
import { ProcessShutdown } from './process-shutdown.ts';

/** The options of `shutDownGracefully`. */
export interface ShutdownOptions {
  /**
   * Node's HTTP or HTTPS server: the result of `app.listen()` in Express and Koa, or `app.server` in Fastify.
   * It stops listening, and its requests finish before the drain. Their responses get `Connection: close`,
   * and idle connections are closed after a second or two. HTTP/2 is not supported.
   */
  readonly server?: Server | undefined;
  /**
   * The time for the whole shutdown, in ms. Keep it below your platform's grace period. Default 25,000.
   */
  readonly graceMs?: number | undefined;
  /**
   * Stops whatever brings new work, such as a queue worker or WebSockets. It runs while the server's requests
   * finish, and locks still work. A returned promise is awaited.
   */
  readonly beforeDrain?: (() => unknown) | undefined;
  /** Closes clients, pools and the framework, once the instance has closed. A returned promise is awaited. */
  readonly afterDrain?: (() => unknown) | undefined;
}

/** Created by the first call of `shutDownGracefully`, and shared by all later ones. */
let shutdown: ProcessShutdown | undefined;

/**
 * Handles SIGTERM and SIGINT: finishes the server's requests and `beforeDrain`, waits for all work that holds
 * a lock, closes the instance, and calls `afterDrain`. The process then exits once nothing keeps it alive.
 * Call it at startup. Further calls, for other servers or instances, join the same shutdown, and the longest
 * `graceMs` that you pass applies.
 *
 * Calls that are waiting for a lock after `beforeDrain` stay queued for up to half of the remaining time,
 * and then get a `ClosedError`. Those with `waitMs: Infinity` from before the shutdown get it at once.
 *
 * After `graceMs`, it writes what is unfinished to stderr and exits with code 1, and the remaining locks
 * expire. The running jobs of `holdfast/bullmq` first return to their queue, which takes at most 500 ms more,
 * unless their worker has `maxStalledCount: 0`.
 *
 * If a hook throws, the error is logged, the shutdown continues, and the exit code is 1. Repeated signals are
 * ignored, except that a SIGINT after the first second exits with code 130. If another signal handler ends
 * the process first, one line on stderr names the work that is cut off.
 *
 * Returns a signal that aborts with a `ClosedError` when the shutdown begins.
 * @throws TypeError or RangeError for an unsupported server or a bad option
 * @example
 * import { shutDownGracefully } from 'holdfast/shutdown';
 *
 * shutDownGracefully(holdfast, { afterDrain: () => redis.disconnect() });
 */
export function shutDownGracefully(holdfast: HoldfastLocks, options: ShutdownOptions = {}): AbortSignal {
  checkInstance(holdfast);
  checkKeys(options, ['server', 'graceMs', 'beforeDrain', 'afterDrain']);
  const { server, graceMs, beforeDrain, afterDrain } = options;
  if (graceMs !== undefined) integer('graceMs', graceMs, 1, MAX_WAIT_MS);
  for (const [name, hook] of Object.entries({ beforeDrain, afterDrain })) {
    if (hook !== undefined && typeof hook !== 'function')
      throw argumentError(`${name}: expected a function, got ${shown(hook)}`);
    if (isGeneratorFunction(hook))
      throw argumentError(
        `${name}: the body of a generator function would never run; pass an ordinary function`,
      );
  }
  const connections = server === undefined ? undefined : new Connections(server);
  shutdown ??= new ProcessShutdown();
  return shutdown.add({ holdfast, connections, graceMs, beforeDrain, afterDrain });
}
