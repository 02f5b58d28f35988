/** Instances in virtual time, each at a fixed distance from one model server. */
import { type Command, Holdfast, type HoldfastOptions } from '../../src/index.ts';
import { seed } from '../behaviour/support/seed.ts';
import { Connection } from './connection.ts';
import { play } from './seeded.ts';
import { ModelServer } from './server/model-server.ts';

export interface Distant {
  readonly holdfast: Holdfast;
  readonly sent: Command[];
  /** From now on, no command reaches the server. */
  cut(): void;
  /** For this long, every command fails as if the server were down. */
  refuse(ms: number): void;
  /** Blocks the event loop, which all instances share. */
  block(ms: number): void;
  setRoundTripMs(ms: number): void;
}

/**
 * With `sharded`, the shard probe finds several servers, so no script spans two names, as in a Cluster. With
 * several `nodes`, the instance uses a quorum.
 */
export type OpenDistant = (
  options?: Partial<HoldfastOptions> & { roundTripMs?: number; sharded?: boolean; nodes?: number },
) => Distant;

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Runs `scenario`, and closes its instances. Time is `performance.now()`. */
export function inVirtualTime<T>(scenario: (open: OpenDistant) => Promise<T>): Promise<T> {
  return play(seed, ({ time }, owner) => {
    const servers: ModelServer[] = [];
    const instances: Holdfast[] = [];
    const open: OpenDistant = ({ roundTripMs = 0, sharded = false, nodes = 1, ...options } = {}) => {
      const sent: Command[] = [];
      let isCut = false;
      let refusesUntil = 0;
      const halfWay = () =>
        new Promise<void>((resolve) => time.at(time.now + roundTripMs / 2, 'arrival', owner, resolve));
      const clients = Array.from({ length: nodes }, (_, node) => {
        const server = servers[node] ?? new ModelServer(() => 1_797_000_000_000 + time.now);
        servers[node] = server;
        const connection = new Connection({ time, server, random: () => 0.1, log: () => {} }, owner, true);
        const send = async (command: Command) => {
          sent.push(command);
          if (time.now < refusesUntil) throw new Error('Connection is closed.');
          await (isCut ? new Promise(() => {}) : halfWay());
          const reply = await connection.send(command).finally(halfWay);
          return sharded && command.name === 'DEL' && command.keys.length > 1 ? 1 : reply;
        };
        return Object.create(connection, { send: { value: send } });
      });
      const holdfast = new Holdfast(nodes > 1 ? clients : clients[0], { prefix: false, ...options });
      holdfast.on('warning', () => {});
      instances.push(holdfast);
      return {
        holdfast,
        sent,
        cut: () => (isCut = true),
        refuse: (ms) => (refusesUntil = time.now + ms),
        block: (ms) => (owner.pausedUntil = time.now + ms),
        setRoundTripMs: (ms) => (roundTripMs = ms),
      };
    };
    return scenario(open).finally(() => Promise.all(instances.map((one) => one.close())));
  });
}
