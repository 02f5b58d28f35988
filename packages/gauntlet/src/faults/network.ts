/** Faults of the network between one worker and its servers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, type TcpProxy } from '@holdfast/testkit';
import type { Random } from '../random.ts';
import { type Fault, type FaultTargets, oneTtlPlusReconnect } from './fault.ts';
import { pickProcess } from './processes.ts';

type Direction = 'up' | 'down' | 'both';
type OnProxy = (proxy: TcpProxy, random: Random, ttlMs: number) => Promise<void>;

function onOneProxy(what: string, inject: OnProxy): Fault {
  return {
    what,
    graceMs: oneTtlPlusReconnect,
    async inject({ proxies, ttlMs }: FaultTargets, random) {
      const proxy = random.pick(random.pick(proxies));
      await inject(proxy, random, ttlMs);
      return {};
    },
  };
}

/**
 * Drops all traffic, then closes the connections as the kernel eventually would. Only then does a client
 * notice.
 */
function silentUntil(proxy: TcpProxy, direction: Direction, end: Promise<unknown>): Promise<unknown> {
  proxy.silence(direction, 'drop');
  return end.finally(() => {
    proxy.heal();
    proxy.cut();
  });
}

async function silent(proxy: TcpProxy, direction: Direction, ms: number): Promise<void> {
  await silentUntil(proxy, direction, sleep(ms));
}

export const loseReplies = onOneProxy('replies dropped', (proxy, random, ttlMs) =>
  silent(proxy, 'down', ttlMs * random.between(0.3, 1.5)),
);

async function proxiesOfHolder(
  targets: FaultTargets,
  random: Random,
): Promise<readonly TcpProxy[] | undefined> {
  const pid = await pickProcess(targets, random, 'holders');
  const holder = targets.pool.running.find((one) => one.pid === pid);
  return holder && targets.proxies[holder.index];
}

/** Each affected link either drops or delays its traffic, in one direction or both. */
export const partitionHolder: Fault = {
  what: 'holder cut off from one, several or all nodes',
  graceMs: oneTtlPlusReconnect,
  async inject(targets, random) {
    const proxies = await proxiesOfHolder(targets, random);
    if (proxies === undefined) return undefined;
    const first = random.pick(proxies);
    const forMs = targets.ttlMs * random.between(0, 2);
    const cutOff = async (proxy: TcpProxy): Promise<void> => {
      const direction = random.pick(['up', 'down', 'both'] as const);
      if (random.below(2) === 0) return await silent(proxy, direction, forMs);
      proxy.silence(direction);
      await sleep(forMs);
      proxy.heal();
    };
    await Promise.all(proxies.filter((proxy) => proxy === first || random.below(4) === 0).map(cutOff));
    return {};
  },
  // A link that one fault heals while another drops its bytes would carry a corrupt stream.
  exclusive: true,
};

/** Only ends a hang, if a holder never stops. */
const ISOLATION_LIMIT_MS = 60_000;

/** Has no fixed duration, so a holder that works until its signal aborts always loses its lease. */
async function isolate(
  { resource, names, proxies }: FaultTargets,
  { index, pid }: { index: number; pid: number },
): Promise<void> {
  const hasStopped = async (): Promise<boolean> => {
    const all = await Promise.all(names.map((name) => resource.contenders(name)));
    return all.every(({ holders }) => !holders.includes(pid));
  };
  const stopped = eventually(hasStopped, { withinMs: ISOLATION_LIMIT_MS, what: 'the holder has stopped' });
  await Promise.all((proxies[index] ?? []).map((proxy) => silentUntil(proxy, 'both', stopped)));
}

/** Every name loses its holders, and has waiters that are still connected then. */
export const isolateHolders: Fault = {
  what: 'each holder in turn cut off until it has stopped',
  graceMs: oneTtlPlusReconnect,
  exclusive: true,
  async inject(targets) {
    const { pool, resource, names } = targets;
    const all = await Promise.all(names.map((name) => resource.contenders(name)));
    if (all.some(({ holders }) => holders.length === 0)) return undefined;
    const holding = pool.running.filter(({ pid }) => all.some(({ holders }) => holders.includes(pid)));
    for (const worker of holding) await isolate(targets, worker);
    return {};
  },
};

/** Likely to hit a release, or the writes of a transaction. */
function onHolderProxy(what: string, inject: OnProxy): Fault {
  return {
    what,
    graceMs: oneTtlPlusReconnect,
    async inject(targets, random) {
      const proxies = await proxiesOfHolder(targets, random);
      if (proxies === undefined) return undefined;
      await inject(random.pick(proxies), random, targets.ttlMs);
      return {};
    },
  };
}

export const loseHolderReplies = onHolderProxy('replies to a holder dropped', (proxy, random, ttlMs) =>
  silent(proxy, 'down', ttlMs * random.between(0.3, 2)),
);

/** The holder sent them in time, so only the server can refuse them. */
export const delayHolderRequests = onHolderProxy(
  'requests of a holder delayed past its ttl',
  async (proxy, random, ttlMs) => {
    proxy.silence('up');
    await sleep(ttlMs * random.between(1.5, 2.5));
    proxy.heal('up');
  },
);

export const halfOpen = onOneProxy('half-open connection, closed later', (proxy, random, ttlMs) =>
  silent(proxy, 'both', ttlMs * random.between(1, 3)),
);

export const delay = onOneProxy('delay of 20 to 30 ms each way', async (proxy, random, ttlMs) => {
  proxy.delay({ upMs: random.between(20, 30), downMs: random.between(20, 30) });
  await sleep(ttlMs * 3);
  proxy.delay({});
});

export const reset = onOneProxy('connection reset (RST)', async (proxy) => proxy.reset());
