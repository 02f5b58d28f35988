/**
 * One of the user's clients. The original libraries have no timeouts or command retries of their own, so the
 * client's settings decide.
 */
import type { Client, Command } from '../../clients/client.ts';
import { bypassingQueue } from '../../clients/offline-queue.ts';
import { recogniseClient } from '../../clients/recognise.ts';
import { ClosedError, ConnectionError, ServerRefusedError, type Subject } from '../../errors.ts';
import { classify } from '../../failure/classify.ts';
import { failureError } from '../../failure/explain.ts';
import { crypto } from '../../util/crypto.ts';

/** A shorter silence is ordinary latency. */
const MIN_STALL_MS = 100;

/** Calls a client that Holdfast has no adapter for, such as a mock, in the way of one original library. */
export type Evaluate = (
  client: Record<'eval' | 'evalsha', (...args: unknown[]) => unknown>,
  method: 'eval' | 'evalsha',
  script: string,
  keyCount: number,
  args: readonly string[],
) => unknown;

export interface ScriptCall {
  readonly script: string;
  readonly keys: readonly string[];
  readonly args: readonly string[];
}

interface TimeoutOptions {
  readonly commandTimeout?: number;
}

export const sha1 = (script: string): string => crypto().hash('sha1', script);

/**
 * A transient error that the core must not retry, which it knows by the prefix `ERR`. The drop-in's retry
 * settings apply instead. For the same reason, flow control holds nobody for a LOADING or BUSY.
 */
class FinalError extends ServerRefusedError {
  /** Private, so that logging this error does not print the command's arguments. */
  private readonly original: unknown;

  constructor(clientError: unknown) {
    super('ERR the client rejected the command', undefined, 'ERR', clientError);
    this.original = clientError;
  }

  get clientError(): Error {
    return this.original as Error;
  }
}

/** The error that the original library would have seen. */
export function clientErrorOf(error: Error): Error {
  if (error instanceof ClosedError) return new Error('Connection is closed.', { cause: error });
  if (error instanceof FinalError) return error.clientError;
  return error instanceof ServerRefusedError && error.cause instanceof Error ? error.cause : error;
}

/** The error of Holdfast's own API, for `cause`. */
export function holdfastErrorOf(error: Error, subject: Subject | undefined): Error {
  if (!(error instanceof FinalError)) return error;
  const { clientError } = error;
  if (classify(clientError).kind !== 'unreachable') return failureError(clientError, subject, 0);
  return new ConnectionError('the client could not reach the server', subject, clientError);
}

export class Connection {
  /** `undefined` for a client that Holdfast does not support. */
  readonly adapter: Client | undefined;
  /** The total time for which the server has owed a reply and sent none. */
  stalledMs = 0;
  private repliedAt = 0;

  constructor(private readonly client: object) {
    const adapter = adapterOf(client);
    if (adapter === undefined) return;
    const send = (command: Command) => this.track(adapter.send(bypassingQueue(command)));
    const sendPair = (first: Command, second: Command) =>
      adapter.sendPair?.(bypassingQueue(first), bypassingQueue(second)).map((reply) => this.track(reply));
    this.adapter = Object.create(adapter, {
      send: { value: send },
      sendPair: { value: adapter.sendPair && sendPair },
    });
  }

  /** Whether the client limits the wait for a reply: by ioredis's `commandTimeout`, or while it reconnects. */
  get mayGiveUp(): boolean {
    const { options } = this.client as { options?: TimeoutOptions & { redisOptions?: TimeoutOptions } };
    const timeoutMs = options?.commandTimeout ?? options?.redisOptions?.commandTimeout;
    return timeoutMs !== undefined || this.adapter?.isDisconnected?.() === true;
  }

  /** Waits for as long as the client does. */
  async run({ script, keys, args }: ScriptCall, evaluate?: Evaluate): Promise<unknown> {
    const send = (method: 'eval' | 'evalsha', text: string) =>
      this.adapter?.send({
        name: method.toUpperCase(),
        head: [text, String(keys.length)],
        keys,
        tail: args,
      }) ?? evaluate?.(this.client as never, method, text, keys.length, [...keys, ...args]);
    try {
      return await send('evalsha', sha1(script));
    } catch (error) {
      if (!String(error).includes('NOSCRIPT')) throw error;
      return await send('eval', script);
    }
  }

  private track(reply: Promise<unknown>): Promise<unknown> {
    const sentAt = performance.now();
    return reply.then(
      (value) => {
        this.replied(sentAt);
        return value;
      },
      (error: unknown) => {
        this.replied(sentAt);
        const { kind } = classify(error);
        throw kind === 'unreachable' || kind === 'refused now' ? new FinalError(error) : error;
      },
    );
  }

  private replied(sentAt: number): void {
    const now = performance.now();
    const silentMs = now - Math.max(sentAt, this.repliedAt);
    if (silentMs > MIN_STALL_MS) this.stalledMs += silentMs;
    this.repliedAt = now;
  }
}

function adapterOf(client: object): Client | undefined {
  try {
    return recogniseClient(client);
  } catch {
    return undefined;
  }
}
