/**
 * The faults of the comparison. Each hits all libraries at the same moment, through the same servers and
 * proxies.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Direction, RedisProcess, TcpProxy } from '@holdfast/testkit';
import { BYTES_PER_MS } from './throttle.ts';
import { HOSTS, type Host } from './workload.ts';

/** Longer than Holdfast's command timeout, but shorter than half the ttl. */
const SHORT_MS = 4_000;
/** Longer than the ttl. */
const LONG_MS = 12_000;

export interface SharedClient {
  get(key: string): Promise<unknown>;
}

interface Targets {
  /** Single-server cells use the first one. */
  readonly servers: readonly RedisProcess[];
  /** The proxies and clients of the host `victim`. */
  readonly proxies: readonly TcpProxy[];
  readonly clients: readonly SharedClient[];
}

export interface Fault {
  readonly id: string;
  /** What happens, for the tables. */
  readonly description: string;
  readonly durationMs: number;
  /** The hosts that cannot acquire a lock during the fault. */
  readonly cutsOff: readonly Host[];
  readonly quorumOnly?: true;
  readonly throttled?: true;
  /** Resolves when the fault is over. */
  inject(targets: Targets): Promise<void>;
}

function stall(name: string, durationMs: number, nodes?: number): Fault {
  return {
    id: `${name}-${durationMs / 1_000}s`,
    description: `${nodes === 1 ? 'one node of three' : 'Redis'} stalls for ${durationMs / 1_000} s`,
    durationMs,
    cutsOff: HOSTS,
    async inject({ servers }) {
      for (const server of servers.slice(0, nodes)) server.stop();
      await sleep(durationMs);
      for (const server of servers) server.cont();
    },
  };
}

const SYMPTOMS: Readonly<Record<Direction, string>> = {
  both: 'is cut off',
  up: 'cannot send',
  down: 'gets no replies',
};

/** Delivers everything afterwards, as TCP does by retransmitting. */
function partition(name: string, direction: Direction, durationMs: number): Fault {
  return {
    id: `${name}-${durationMs / 1_000}s`,
    description: `a host ${SYMPTOMS[direction]} for ${durationMs / 1_000} s`,
    durationMs,
    cutsOff: ['victim'],
    async inject({ proxies }) {
      for (const proxy of proxies) proxy.silence(direction, 'hold');
      await sleep(durationMs);
      for (const proxy of proxies) proxy.heal();
    },
  };
}

const dropThenReset: Fault = {
  id: 'drop-then-reset',
  description: `a host loses packets for ${SHORT_MS / 1_000} s, then reconnects`,
  durationMs: SHORT_MS,
  cutsOff: ['victim'],
  async inject({ proxies }) {
    for (const proxy of proxies) proxy.silence('both', 'drop');
    await sleep(SHORT_MS);
    for (const proxy of proxies) {
      proxy.cut();
      proxy.heal();
    }
  },
};

const largeReply: Fault = {
  id: 'large-reply',
  description: `a large reply occupies a client for ${SHORT_MS / 1_000} s`,
  durationMs: SHORT_MS,
  cutsOff: ['victim'],
  throttled: true,
  async inject({ servers, clients }) {
    await Promise.all(
      servers.map((server) => server.command('SETRANGE', 'large', SHORT_MS * BYTES_PER_MS, 'x')),
    );
    await Promise.all(clients.map((client) => client.get('large')));
  },
};

export const faults: readonly Fault[] = [
  { id: 'none', description: 'no fault', durationMs: 0, cutsOff: [], inject: async () => {} },
  largeReply,
  dropThenReset,
  ...[SHORT_MS, LONG_MS].flatMap((ms) => [
    stall('stall', ms),
    partition('partition', 'both', ms),
    partition('no-requests', 'up', ms),
    partition('no-replies', 'down', ms),
  ]),
  { ...stall('minority-stall', LONG_MS, 1), cutsOff: [], quorumOnly: true },
];
