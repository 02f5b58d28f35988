/** The callers of Holdfast's quorum in a script, and the servers that they ask. */
import type { RedisProcess } from '@holdfast/testkit';
import { Holdfast, type Lease } from 'holdfast';
import { Redis } from 'ioredis';
import { type NamedServer, Recorder, type ScriptResult } from '../../explore/script.ts';
import { place } from './cut-replica.ts';

const LOCK = 'lock';

interface Node extends NamedServer {
  readonly port: number;
}

interface Member {
  readonly who: string;
  readonly lease: Lease | undefined;
  leave(): Promise<void>;
}

/** The actors A and B, each with its own Holdfast instance on the current servers. */
export class Members implements AsyncDisposable {
  readonly recorder = new Recorder(() => this.#shown());
  readonly #all: Member[] = [];

  constructor(readonly nodes: Node[]) {}

  /** Acquires the lock without renewals, so that no actor learns of a loss before the end of the run. */
  async take(who: string, from: readonly { port: number }[] = this.nodes): Promise<void> {
    const clients = from.map(({ port }) => new Redis({ host: '127.0.0.1', port }));
    // One of the servers may be unreachable, which emits errors.
    for (const client of clients) client.on('error', () => {});
    const holdfast = new Holdfast(clients);
    // At the end, too few servers may be left for a release, which emits a warning.
    holdfast.on('warning', () => {});
    const leave = async () => {
      await holdfast.close();
      for (const client of clients) client.disconnect();
    };
    const lease = await holdfast
      .lock(LOCK, { renew: false })
      .tryAcquire()
      .catch(async (error: unknown) => {
        await leave();
        throw error;
      });
    this.#all.push({ who, lease, leave });
    const reply = lease === undefined ? 'busy' : `lease with fencing token ${lease.fencingToken}`;
    await this.recorder.say(who, `asks ${clients.length} servers for the lock with Holdfast`, reply);
    if (lease !== undefined) this.recorder.enter(who);
  }

  async renew(who: string): Promise<void> {
    const lease = this.#all.find((member) => member.who === who)?.lease;
    await this.recorder.say(who, 'renews its lease', await lease?.renew());
  }

  verdict(): ScriptResult {
    const valid = this.#all.filter(({ lease }) => lease !== undefined && lease.remainingMs() > 0);
    const names = valid.map(({ who }) => who).join(' and ');
    return {
      lines: this.recorder.lines,
      why: valid.length > 1 ? `${names} each have a majority` : undefined,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#all.map(({ leave }) => leave()));
  }

  /** The holder of the lock at each node, without nodes that do not reply. */
  async #shown(): Promise<Record<string, string>> {
    const found = await Promise.all(
      this.nodes.map(async (node) => {
        const value = await node.command('GET', LOCK).catch(() => null);
        return [`${LOCK} on ${node.name}`, this.#all.find(({ lease }) => lease?.holderId === value)?.who];
      }),
    );
    return Object.fromEntries(found.filter(([, who]) => who !== undefined));
  }
}

export function node(number: number, server: RedisProcess, what = ''): Node {
  return { ...place(`node ${number}${what}`, server), port: server.port };
}
