/** One instance in virtual time, on servers whose links can fail one by one. */
import { type Client, type Command, Holdfast, type HoldfastOptions } from '../../src/index.ts';
import { seed } from '../behaviour/support/seed.ts';
import { Connection } from './connection.ts';
import { play } from './seeded.ts';
import { ModelServer } from './server/model-server.ts';
import type { SortedSet } from './server/sorted-set.ts';

export class FaultyServer {
  /** While this is set, commands fail with it, and do not run. */
  error: string | undefined;
  /** While this is set, commands run, but their replies are lost with the connection. */
  losesReplies = false;
  /** Every command that the library has sent, whether it has failed or not. */
  readonly sent: Command[] = [];
  readonly client: Client;

  constructor(
    readonly model: ModelServer,
    readonly connection: Connection,
  ) {
    const send = async (command: Command) => {
      this.sent.push(command);
      if (this.error !== undefined) throw new Error(this.error);
      const reply = await connection.send(command);
      if (this.losesReplies) throw new Error('Socket closed unexpectedly');
      return reply;
    };
    this.client = Object.create(connection, { send: { value: send }, sendPair: { value: undefined } });
  }

  /** The entries of all queues. */
  get entries(): string[] {
    const queues = this.model.keys().filter((key) => /:(queue|waiters|turns):$/.test(key));
    return queues.flatMap((key) => {
      const queue = this.model.peek(key)?.value as SortedSet;
      return queue.slice(0, queue.size).map(({ member }) => member);
    });
  }
}

export interface FaultyWorld {
  readonly servers: readonly [FaultyServer, ...FaultyServer[]];
  /** Opens an instance on `client`, by default on all the servers. Its leases outlast every scenario. */
  open(options?: Partial<HoldfastOptions>, client?: Client): Holdfast;
  fail(error: string | undefined): void;
}

export function onFaultyServers<T>(count: number, scenario: (world: FaultyWorld) => Promise<T>): Promise<T> {
  return play(seed, ({ time, networkRandom }, owner) => {
    const create = () => {
      const server = new ModelServer(() => 1_797_000_000_000 + time.now);
      const network = { time, server, random: networkRandom, log: () => {} };
      return new FaultyServer(server, new Connection(network, owner, false));
    };
    const servers = [create(), ...Array.from({ length: count - 1 }, create)] as const;
    const instances: Holdfast[] = [];
    const open: FaultyWorld['open'] = (options, client) => {
      const clients = count === 1 ? servers[0].client : servers.map((server) => server.client);
      const holdfast = new Holdfast(client ?? clients, { prefix: false, ttlMs: 600_000, ...options });
      holdfast.on('warning', () => {});
      instances.push(holdfast);
      return holdfast;
    };
    const fail = (error: string | undefined) => {
      for (const server of servers) server.error = error;
    };
    return scenario({ servers, open, fail }).finally(() => Promise.all(instances.map((one) => one.close())));
  });
}
