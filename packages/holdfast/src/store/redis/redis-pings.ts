import type { Client } from '../../clients/client.ts';
import { classify, isSlotMoving } from '../../failure/classify.ts';
import { failureError } from '../../failure/explain.ts';
import { DeadlineError } from '../../util/deadline.ts';
import type { Pings } from '../pings.ts';
import type { Target } from '../target.ts';
import type { Batcher } from './batcher.ts';
import type { DeadConnectionWatch } from './dead-connection.ts';

const NOT_SENT = 'timed out before it was sent, because the server is behind with earlier requests';

export class RedisPings implements Pings {
  /** For each server: why the client has rejected the last ping. */
  private readonly rejections = new Map<string | undefined, unknown>();

  constructor(
    private readonly client: Client,
    private readonly batcher: Batcher,
    private readonly deadConnection: DeadConnectionWatch,
  ) {}

  serverOf(key: string): string | undefined {
    return this.client.cluster ? this.client.nodeOf?.(key) : '';
  }

  /** Unlike PING, a script with the key reaches the same node as an acquire, and waits for CLIENT PAUSE WRITE. */
  async send(key: string): Promise<boolean> {
    const server = this.serverOf(key);
    try {
      await new Promise((resolve, reject) => {
        this.batcher.send({ name: 'EVAL', head: ['return 1', '1'], keys: [key] }, { resolve, reject });
        this.deadConnection.sent();
      });
    } catch (error) {
      this.rejections.set(server, error);
      if (classify(error).kind === 'unreachable' && !isSlotMoving(error)) return false;
    }
    // A refused handshake, such as a wrong password, still explains why there is no connection.
    if (!this.client.isDisconnected?.()) this.rejections.delete(server);
    return true;
  }

  noReply(target: Target, waitedMs: number): Error {
    const { refusal, place } = this.batcher.lastReplies.read(target.key);
    const isRefused = refusal !== undefined && performance.now() - refusal.at <= waitedMs;
    const cause = isRefused
      ? refusal.error
      : (this.client.tlsError?.() ?? this.rejections.get(this.serverOf(target.key)));
    return failureError(cause ?? new DeadlineError(NOT_SENT), target, waitedMs, place);
  }
}
