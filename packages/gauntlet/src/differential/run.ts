/**
 * Runs all cells of one fault at once. They mostly wait, so they fit in one process, where a busy machine
 * delays all libraries equally. Every host of every library has its own connections.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { startProxy, startServers, type TcpProxy } from '@holdfast/testkit';
import { topologyAt } from '../harness/testbed.ts';
import { derived, seeded } from '../random.ts';
import { type Connected, connectTo } from '../worker/connect.ts';
import { type Fault, faults, type SharedClient } from './faults.ts';
import type { Library, Locker } from './libraries.ts';
import { type Metrics, metricsOf, type Trace, trace } from './measure.ts';
import { startThrottle } from './throttle.ts';
import { FAULT_AT_MS, HOSTS, type Host, TTL_MS, workload } from './workload.ts';

const QUORUM_NODES = 3;

/** The result of one library on one lock of the workload. */
export interface Measurement extends Metrics {
  readonly library: string;
  readonly isBaseline: boolean;
  readonly lock: string;
  readonly traces: readonly Trace[];
}

export interface Cell {
  readonly fault: string;
  readonly rttMs: number;
  readonly nodes: number;
  /** The longest event loop delay during the run. */
  readonly lagMs: number;
  readonly measurements: readonly Measurement[];
}

type Endpoints = readonly { readonly port: number }[];

interface Participant {
  readonly library: Library;
  readonly hosts: Readonly<Record<Host, Connected & { readonly locker: Locker }>>;
}

interface Setup {
  readonly rttMs: number;
  readonly nodes: number;
  readonly proxies: Readonly<Record<'victim' | 'peer', readonly TcpProxy[]>>;
  readonly participants: readonly Participant[];
}

async function mapAll<T, R>(items: readonly T[], map: (item: T) => Promise<R>): Promise<R[]> {
  return Promise.all(items.map(map));
}

async function join(library: Library, routes: Record<Host, Endpoints>): Promise<Participant> {
  const hosts = await mapAll(HOSTS, async (host) => {
    const connected = await connectTo(topologyAt(routes[host]), library.client);
    await connected.ping();
    const locker = library.open(connected.client);
    return [host, { ...connected, locker }];
  });
  return { library, hosts: Object.fromEntries(hosts) };
}

async function setUp(rttMs: number, local: Endpoints, libraries: readonly Library[]): Promise<Setup> {
  const proxies = { victim: await mapAll(local, startProxy), peer: await mapAll(local, startProxy) };
  for (const proxy of Object.values(proxies).flat()) proxy.delay({ upMs: rttMs / 2, downMs: rttMs / 2 });
  const participants = await mapAll(libraries, (library) => join(library, { ...proxies, local }));
  return { rttMs, nodes: local.length, proxies, participants };
}

/**
 * Loads the scripts. With node-redis, a second caller also opens the subscriber connection, because creating
 * that client blocks the shared event loop. With ioredis it is opened during the run.
 */
async function warmUp({ library, hosts }: Participant, until: Promise<void>): Promise<void> {
  const length = library.client === 'node-redis 6' ? 2 : 1;
  await mapAll(Object.values(hosts), ({ locker }) => {
    const request = { name: crypto.randomUUID(), ttlMs: 6 * TTL_MS, waitMs: 6 * TTL_MS };
    return Promise.allSettled(Array.from({ length }, () => locker.use(request, () => until)));
  });
}

async function tearDown({ participants, proxies }: Setup): Promise<void> {
  const hosts = participants.flatMap(({ hosts }) => Object.values(hosts));
  await mapAll(hosts, async ({ locker }) => locker.close?.());
  await mapAll(hosts, ({ end }) => end());
  await mapAll(Object.values(proxies).flat(), (proxy) => proxy.shutdown());
}

async function runCell(
  { rttMs, nodes, participants }: Setup,
  fault: Fault,
  now: () => number,
): Promise<Omit<Cell, 'lagMs'>> {
  const outage = { from: FAULT_AT_MS, to: FAULT_AT_MS + fault.durationMs, hosts: fault.cutsOff };
  // Every run, and every library, gets the same times to stop.
  const random = seeded(derived(derived(faults.indexOf(fault), rttMs), nodes));
  const locks = workload(rttMs, fault.durationMs, random);
  const measurements = await mapAll(participants, ({ library, hosts }) =>
    mapAll(locks, async ([lock, calls]) => {
      const name = [library.name, rttMs, nodes, lock].join(':');
      const traces = await mapAll(calls, (call) => trace(hosts[call.host].locker, name, call, now));
      return {
        library: library.name,
        isBaseline: library.isBaseline,
        lock,
        ...metricsOf(traces, outage),
        traces,
      };
    }),
  );
  return { fault: fault.id, rttMs, nodes, measurements: measurements.flat() };
}

export async function runFault(
  fault: Fault,
  rtts: readonly number[],
  libraries: readonly Library[],
): Promise<Cell[]> {
  const servers = await startServers(QUORUM_NODES, {});
  const throttles = fault.throttled && (await mapAll(servers, startThrottle));
  const setups = await Promise.all(
    (fault.quorumOnly ? [QUORUM_NODES] : [1, QUORUM_NODES]).flatMap((nodes) =>
      rtts.map((rttMs) => setUp(rttMs, (throttles ?? servers).slice(0, nodes), libraries)),
    ),
  );
  const proxies = setups.flatMap(({ proxies }) => proxies.victim);
  const participants = setups.flatMap(({ participants }) => participants);
  const warm = sleep(4 * Math.max(...rtts));
  await mapAll(participants, (participant) => warmUp(participant, warm));
  const clients = participants.flatMap(({ hosts }) => hosts.victim.client as SharedClient | SharedClient[]);
  const lag = monitorEventLoopDelay();
  lag.enable();
  const startedAt = performance.now();
  try {
    const [cells] = await Promise.all([
      mapAll(setups, (setup) => runCell(setup, fault, () => performance.now() - startedAt)),
      sleep(FAULT_AT_MS).then(() => fault.inject({ servers, proxies, clients })),
    ]);
    return cells.map((cell) => ({ ...cell, lagMs: Math.round(lag.max / 1e6) }));
  } finally {
    lag.disable();
    await mapAll(setups, tearDown);
    await mapAll([...(throttles ?? []), ...servers], async (one) => one.shutdown());
  }
}
