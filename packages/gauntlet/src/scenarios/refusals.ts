/**
 * Runs in which the server refuses commands (out of memory, read-only, loading, missing permissions), or
 * evicts keys.
 */
import { eventually, type RedisProcess } from '@holdfast/testkit';
import { type Fault, oneTtlPlusReconnect } from '../faults/fault.ts';
import { startTestbed, type TestbedOptions } from '../harness/testbed.ts';
import { runTrial, type TrialPlan } from '../harness/trial.ts';
import { type Outcome, outcomeOf, type Scenario } from './scenario.ts';

const ALLOWED_ERRORS = ['ConnectionError', 'AcquireTimeoutError', 'ServerRefusedError'];
/** The errors of a release during an outage that lasts longer than its deadline. */
const REFUSED = ['ConnectionError', 'ServerRefusedError'];
const WORKLOAD = { workers: 5, callers: 3, allowedErrors: ALLOWED_ERRORS } as const;

const FILLING = 3_000;
const VALUE = 'x'.repeat(2_000);

/** With this policy the server evicts keys that have an expiry, and so locks, too. */
const evict: Fault = {
  what: 'eviction (volatile-lru)',
  graceMs: oneTtlPlusReconnect,
  exclusive: true,
  losesData: true,
  async inject({ servers }) {
    for (const server of servers)
      await server.pipeline(
        Array.from({ length: FILLING }, (_, i) => ['SET', `fill:${i}`, VALUE, 'EX', '60']),
      );
    return {};
  },
};

const KEYS = 8_000;
/** Time until the slowest client is connected again. */
const RECONNECT_MS = 3_000;

/** Fills without fsync, which would make the pipeline time out on a slow disk. */
async function fill(server: RedisProcess): Promise<void> {
  await server.command('CONFIG', 'SET', 'appendfsync', 'no');
  await server.pipeline(Array.from({ length: KEYS }, (_, i) => ['SET', `many:${i}`, 'x']));
  await server.command('CONFIG', 'SET', 'appendfsync', 'always');
}

/** While the server is loading its data, it replies to every command with LOADING. */
const load: Fault = {
  what: 'LOADING for seconds after a restart',
  graceMs: () => RECONNECT_MS,
  exclusive: true,
  async inject({ servers }) {
    for (const server of servers) {
      await server.kill9();
      await server.start({ until: 'answer' });
      await eventually(() => server.command('PING'), { withinMs: 30_000, what: 'the data is loaded' });
    }
    return {};
  },
};

interface Part {
  readonly what: string;
  readonly testbed?: TestbedOptions;
  readonly filled?: true;
  readonly plan: Omit<TrialPlan, 'workers'>;
  readonly wanted?: Readonly<Record<string, number>>;
}

const parts: readonly Part[] = [
  {
    what: 'out of memory; releases and renewals still work',
    plan: { planned: { outOfMemory: 20 }, durationMs: 6_500 },
    wanted: { outOfMemory: 20 },
  },
  { what: 'read-only', plan: { planned: { readOnly: 5 }, durationMs: 3_500 }, wanted: { readOnly: 5 } },
  {
    what: 'without key permissions',
    plan: {
      planned: { noPermission: 5 },
      durationMs: 3_500,
      allowedReleaseErrors: REFUSED,
    },
    wanted: { noPermission: 5 },
  },
  {
    what: 'loading',
    testbed: { appendonly: true, lines: ['key-load-delay 100'] },
    filled: true,
    plan: {
      customFaults: { load },
      customPlanned: { load: 2 },
      durationMs: 7_000,
      waitMs: 10_000,
      allowedReleaseErrors: REFUSED,
    },
    wanted: { load: 2 },
  },
  {
    what: 'evicting',
    testbed: { args: ['--maxmemory', '8mb', '--maxmemory-policy', 'volatile-lru'] },
    plan: { customFaults: { evict }, customPlanned: { evict: 4 }, durationMs: 3_500 },
    wanted: { evict: 3 },
  },
];

async function run({ what, testbed, filled, plan, wanted = {} }: Part, seed: number): Promise<Outcome> {
  await using servers = await startTestbed(testbed);
  if (filled) for (const server of servers.servers) await fill(server);
  const result = await runTrial(servers, { ...WORKLOAD, ...plan }, seed);
  const outcome = outcomeOf({ what, result, wanted });
  return { ...outcome, hits: outcome.hits.map((one) => ({ ...one, fault: titles[one.fault] ?? one.fault })) };
}

const titles: Readonly<Record<string, string>> = { load: load.what, evict: evict.what };

export const refusals: Scenario = {
  id: 'refusals',
  what: 'out of memory, READONLY, missing permissions, LOADING, eviction',
  onlyFull: true,
  async run({ seed }) {
    const outcomes: Outcome[] = [];
    for (const part of parts) outcomes.push(await run(part, seed));
    return outcomes;
  },
};
