/** The plain client's side: it prepares the data, runs MULTI, and dumps what a transaction has left. */
import { type RedisProcess, type Reply, ReplyError, type RespClient } from '../../../testkit/src/index.ts';
import { CHANNELS, type Command, HOUR_MS, onTheWire, SHARD_CHANNEL } from './generate.ts';

/** What the caller learns. */
export interface Answer {
  /** With `partial`, some writes have failed and the others were applied. */
  readonly outcome: 'applied' | 'partial' | 'refused' | 'unknown';
  /** The replies to the reads, if they all succeeded. */
  readonly replies?: readonly unknown[] | undefined;
  /** The positions of the writes that failed. */
  readonly failed?: readonly number[];
  readonly error?: Error | undefined;
}

export interface State {
  readonly data: Readonly<Record<string, unknown>>;
  readonly expiries: Readonly<Record<string, string>>;
  readonly messages: readonly string[];
}

export type Result = Answer & State;

export interface Login {
  readonly username: string;
  readonly password: string;
}

const TIMEOUT = { timeoutMs: 60_000 };
const END = 'end-of-messages';

const CONTENTS: Record<string, (key: string) => string[][]> = {
  // The count tells binary values apart that decode to the same text.
  string: (key) => [
    ['GET', key],
    ['BITCOUNT', key],
  ],
  list: (key) => [['LRANGE', key, '0', '-1']],
  set: (key) => [['SORT', key, 'ALPHA']],
  hash: (key) => [['HGETALL', key]],
  zset: (key) => [['ZRANGE', key, '0', '-1', 'WITHSCORES']],
  stream: (key) => [
    ['XRANGE', key, '-', '+'],
    ['XINFO', 'GROUPS', key],
  ],
};

function expiryOf(ttlMs: number): string {
  const hours = Math.round(ttlMs / HOUR_MS);
  if (hours < 1_000) return `in ${hours} h`;
  return new Date(Math.round((Date.now() + ttlMs) / HOUR_MS) * HOUR_MS).toISOString();
}

const isError = (reply: unknown): reply is ReplyError => reply instanceof ReplyError;

export class Reference implements Disposable {
  private admin!: RespClient;
  private user!: RespClient;
  private subscriber!: RespClient;
  private messages: string[] = [];
  private onEnd = () => {};
  private readonly keyPrefix: string;

  private constructor(keyPrefix: string) {
    this.keyPrefix = keyPrefix;
  }

  /** @param login of the user who runs MULTI */
  static async open(server: RedisProcess, keyPrefix: string, login?: Login): Promise<Reference> {
    const self = new Reference(keyPrefix);
    self.admin = await server.connect(TIMEOUT);
    self.user = await server.connect({ ...TIMEOUT, ...login });
    self.subscriber = await server.connect({
      ...TIMEOUT,
      onMessage: (message) =>
        String(message).includes(END) ? self.onEnd() : self.messages.push(`${message}`),
    });
    // Before Redis 7.0, SSUBSCRIBE gets an error reply.
    await self.subscriber.pipeline(
      ['', keyPrefix].flatMap((prefix) => [
        ...[...CHANNELS, END].map((channel) => ['SUBSCRIBE', prefix + channel]),
        ['SSUBSCRIBE', prefix + SHARD_CHANNEL],
      ]),
    );
    return self;
  }

  private wire(commands: readonly Command[]): string[][] {
    return commands.map((command) => onTheWire(command, this.keyPrefix));
  }

  async reset(initial: readonly Command[]): Promise<void> {
    const failure = (await this.admin.pipeline([['FLUSHALL'], ...this.wire(initial)])).find(isError);
    if (failure) throw failure;
  }

  /** Sends a command for one key, with all permissions. */
  send(name: string, key: string, ...args: number[]): Promise<Reply> {
    return this.admin.command(name, this.keyPrefix + key, ...args);
  }

  /** Sends commands as another client, and ignores their errors. */
  async interfere(commands: readonly Command[]): Promise<void> {
    if (commands.length > 0) await this.admin.pipeline(this.wire(commands));
  }

  /** Tries the command, so it may change the data. */
  async isBarredFromScripts(command: Command): Promise<boolean> {
    const words = onTheWire(command, this.keyPrefix);
    const [reply] = await this.admin.pipeline([['EVAL', 'return redis.pcall(unpack(ARGV))', 0, ...words]]);
    return isError(reply) && /not allowed.* from script/.test(reply.message);
  }

  /** Reads, and writes unless a read has failed, as a program with WATCH does. */
  async run(
    reads: readonly Command[],
    pause: () => Promise<unknown>,
    writes: readonly Command[],
  ): Promise<Answer> {
    const replies = await this.multi(reads);
    if (isError(replies)) return { outcome: 'refused', error: replies };
    if (replies.some(isError)) return { outcome: 'refused', error: replies.find(isError) };
    await pause();
    const results = await this.multi(writes);
    if (isError(results)) return { outcome: 'refused', replies, error: results };
    const failed = results.flatMap((reply, i) => (isError(reply) ? [i] : []));
    return {
      outcome: failed.length > 0 ? 'partial' : 'applied',
      replies,
      failed,
      error: results.find(isError),
    };
  }

  /** The replies, or the reason why the server has refused the commands as a whole. */
  private async multi(commands: readonly Command[]): Promise<Reply[] | ReplyError> {
    const replies = await this.user.pipeline([['MULTI'], ...this.wire(commands), ['EXEC']]);
    return replies.find(isError) ?? (replies.at(-1) as Reply[]);
  }

  /** Everything but Holdfast's own records. A lock that was not released shows up as data. */
  async dump(): Promise<State> {
    const ended = new Promise<void>((resolve) => {
      this.onEnd = resolve;
    });
    const [all, keyspace] = await this.admin.pipeline([
      ['KEYS', '*'],
      ['INFO', 'keyspace'],
      ['PUBLISH', END, ''],
    ]);
    const keys = (all as string[]).filter((key) => !key.includes('lock:holdfast:')).sort();
    const [types, ttls] = await Promise.all(
      ['TYPE', 'PTTL'].map((name) => this.admin.pipeline(keys.map((key) => [name, key]))),
    );
    const data: Record<string, unknown> = {};
    const expiries: Record<string, string> = {};
    await Promise.all(
      keys.map(async (key, i) => {
        const [type, ttlMs] = [String(types?.[i]), Number(ttls?.[i])];
        data[key] = [type, ...(await this.admin.pipeline(CONTENTS[type]?.(key) ?? []))];
        if (ttlMs >= 0) expiries[key] = expiryOf(ttlMs);
      }),
    );
    for (const [database] of String(keyspace).matchAll(/^db[1-9]\d*/gm)) data[database] = 'has keys';
    await ended;
    return { data, expiries, messages: this.messages.splice(0) };
  }

  [Symbol.dispose](): void {
    for (const client of [this.admin, this.user, this.subscriber]) client.close();
  }
}
