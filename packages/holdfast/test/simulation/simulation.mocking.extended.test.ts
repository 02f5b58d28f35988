/**
 * Small scenarios in virtual time: the unmodified library and scripts run against a model server, with
 * network delays, partitions, disconnects, outages and overtaken requests, in processes that are paused and
 * killed. Each is generated from a seed: `HOLDFAST_SEED=123` runs only that one, and `HOLDFAST_SEEDS=5000`
 * sets how many run from there.
 */
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { scripts } from '../../src/lua/generated-all.ts';
import { STILL_STOPPING } from './believed.ts';
import { CONTESTS, type Contest, type Kind, QUORUM_CONTESTS } from './contest.ts';
import type { QuorumFaultName } from './quorum-faults.ts';
import { type Library, simulate, type Variant } from './world.ts';

// The library bypasses fake timers through this module. Here it has to get the virtual ones.
vi.mock('node:timers', () => ({
  default: {
    setImmediate: (run: () => void) => setImmediate(run),
    setTimeout: (run: () => void, ms: number) => setTimeout(run, ms),
    clearTimeout: (timer: NodeJS.Timeout) => clearTimeout(timer),
  },
}));

// bluebird would run the continuations of redlock 4 on its own, real scheduler.
vi.mock('../../src/integrations/redlock4/callback.ts', () => ({ withCallback: (work: unknown) => work }));

const PROCESSES = 3;
const { HOLDFAST_SEED, HOLDFAST_SEEDS } = process.env;
const SEEDS = HOLDFAST_SEEDS === undefined ? undefined : Number(HOLDFAST_SEEDS);
/** A control stops at its first violation. The rarest one takes 55 seeds. */
const CONTROL_SEEDS = 100;
const SHORT_START = 'started on a lease of';
const LATE_DEADLINE = "later than the server's";
/** These have their own controls, and must not stand in for the other checks. */
const EXPIRY = new RegExp(`${SHORT_START}|${LATE_DEADLINE}`);

/** The drop-ins have no listener, so their warnings go to the process. */
const DROP_IN_WARNINGS = ['HOLDFAST_TTL_TOO_SHORT'];

const libraries: Library[] = [];
beforeAll(async () => {
  // `KeepAlive` saves `setImmediate` when it is loaded, and has to get the virtual one too.
  const real = setImmediate;
  const current = (...args: Parameters<typeof real>) =>
    (setImmediate === saved ? real : setImmediate)(...args);
  const saved = current as typeof real;
  globalThis.setImmediate = saved;
  for (let i = 0; i < PROCESSES; i++) {
    vi.resetModules();
    const { Holdfast } = await import('../../src/index.ts');
    const dropIns = {
      redlock5: await import('../../src/integrations/redlock/index.ts'),
      redlock4: await import('../../src/integrations/redlock4/index.ts'),
      redisSemaphore: await import('../../src/integrations/redis-semaphore/index.ts'),
      serversOf: (await import('../../src/integrations/drop-in/servers.ts')).serversOf,
      Resources: (await import('../../src/integrations/redlock/resources.ts')).Resources,
      close: (await import('../../src/close.ts')).close,
    };
    libraries.push({ Holdfast, dropIns });
  }
  globalThis.setImmediate = real;
});

for (const kind of Object.keys(CONTESTS) as Kind[])
  describe(`a ${kind}`, { meta: { warnings: DROP_IN_WARNINGS } }, () => {
    const { usual, outages, overtaking } = seedsOf(kind);
    const seeds = SEEDS ?? usual;

    const timeout = 60_000 + 5_000 * seeds;

    test('keeps its guarantees in every scenario', { timeout }, () => checkSeeds(kind, seeds));

    test('keeps them in outages, and then queues only callers that still wait', { timeout }, () =>
      checkSeeds(kind, SEEDS ?? outages, { hasOutages: true }),
    );

    test('keeps them if a pool lets requests overtake', { timeout }, () =>
      checkSeeds(kind, SEEDS ?? overtaking, { overtaking: 'pool' }),
    );

    test('keeps them if a new connection overtakes the requests of a broken one', { timeout }, () =>
      checkSeeds(kind, SEEDS ?? overtaking, { overtaking: 'reconnect' }),
    );

    const { ways, limits, servers }: Contest = CONTESTS[kind];
    if (servers === 3)
      test('keeps them over five servers too', { timeout, tags: ['nightly'] }, () =>
        checkSeeds(kind, SEEDS ?? overtaking, { servers: 5 }),
      );

    const isDropIn = ways.some((way) => 'call' in way);
    if (HOLDFAST_SEED === undefined && !isDropIn && !limits)
      test('starts beside a holder that is stopping without a cooldown', {
        timeout,
        tags: kind === 'lock' ? [] : ['nightly'],
      }, async () => {
        const variant = { cooldownMs: 0, hasOutages: true };
        expect(await firstViolations(kind, variant, (text) => text.includes(STILL_STOPPING))).not.toEqual([]);
      });

    if (HOLDFAST_SEED === undefined)
      test('violates its guarantees with a mutated script', { tags: ['nightly'] }, async () => {
        expect(await violationsWith(kind, CONTESTS[kind].control, (text) => !EXPIRY.test(text))).not.toEqual(
          [],
        );
      });
  });

const MIXED_UP = [
  'lock over three servers',
  'semaphore over three servers',
  'lock of redlock over three servers',
  'mutex of redis-semaphore over three servers',
  'semaphore of redis-semaphore over three servers',
] as const;

/** These cost the most, so the gate leaves them to the nightly tier. */
const COSTLY: readonly string[] = [
  'lock of redlock over three servers',
  'semaphore of redis-semaphore over three servers',
  'semaphore that is adopted over three servers',
];

const LATE_MOVES = 'moves are late, repeated and overtaken';

/** The workloads that meet each fault of a quorum, and how many fixed seeds each of them gets. */
const QUORUM_CHECKS: Record<
  QuorumFaultName,
  { kinds: readonly (keyof typeof QUORUM_CONTESTS)[]; seeds: number }
> = {
  'subscribers are led to other nodes': { kinds: MIXED_UP, seeds: 1 },
  'clients are led to other nodes': {
    kinds: [
      ...MIXED_UP,
      'lock that is adopted over three servers',
      'semaphore that is adopted over three servers',
    ],
    seeds: 2,
  },
  'releases are late on different nodes': { kinds: ['weighted semaphore over three servers'], seeds: 3 },
  'links are cut in turn while the limit falls': { kinds: ['semaphore over three servers'], seeds: 2 },
  [LATE_MOVES]: {
    kinds: [
      'semaphore with pairs of permits over three servers',
      'semaphore that is adopted over three servers',
    ],
    seeds: 2,
  },
};

/** Any eight consecutive seeds have every combination of `servers` and `hides`. */
const quorumOf = (seed: number): Variant => ({
  servers: seed % 2 === 0 ? 5 : 3,
  // A node whose clock is far ahead makes offers instead of grants, whose confirmation hides a wrong count.
  skewMs: seed % 7 === 0 ? 2_000 : 20,
  hides: ([[], ['run_id', 'reconnects'], ['run_id'], ['reconnects']] as const)[(seed >> 1) % 4] ?? [],
});

for (const [quorumFault, { kinds, seeds }] of Object.entries(QUORUM_CHECKS))
  describe(`if ${quorumFault}`, {
    meta: {
      warnings: [
        ...DROP_IN_WARNINGS,
        'HOLDFAST_NODE_FAILING',
        'HOLDFAST_NO_MESSAGES',
        'HOLDFAST_RELEASE_FAILED',
      ],
    },
  }, () => {
    for (const kind of kinds)
      test(
        `a ${kind.replace('three', 'three or five')} keeps its guarantees, and then serves again`,
        { timeout: 60_000 + 5_000 * (SEEDS ?? seeds), tags: COSTLY.includes(kind) ? ['nightly'] : [] },
        () =>
          checkSeeds(kind, SEEDS ?? seeds, (seed) => ({
            ...quorumOf(seed),
            quorumFault: quorumFault as QuorumFaultName,
          })),
      );
  });

if (HOLDFAST_SEED === undefined)
  describe('late moves reveal a move that', { tags: ['nightly'], timeout: 600_000 }, () => {
    test.each([
      ['applies to a later vote', 'vote.token == token and', ''],
      ['replaces a vote that stays', 'if not isMoving[other.holder] then', 'if false then'],
    ])('%s', async (_, right, wrong) => {
      const kind = 'semaphore with pairs of permits over three servers';
      const variant = { skewMs: 20, quorumFault: LATE_MOVES } as const;
      expect(await violationsWith(kind, ['slotsMove', right, wrong], () => true, variant)).not.toEqual([]);
    });
  });

if (HOLDFAST_SEED === undefined)
  describe('the expiry check detects', { tags: ['nightly'] }, () => {
    const EXTENDS = "math.max(tonumber(ARGV[2]), redis.call('pttl', KEYS[1]))";

    test('a confirmation that does not extend its offer', async () => {
      const control = ['acquire', EXTENDS, "redis.call('pttl', KEYS[1])"] as const;
      expect(await violationsWith('lock', control, (text) => text.includes(SHORT_START))).not.toEqual([]);
    });

    test('a reservation of tokens that shortens the lease', async () => {
      const control = ['turnsRenew', EXTENDS, 'ARGV[2]'] as const;
      expect(
        await violationsWith('lock with local turns', control, (text) => text.includes(LATE_DEADLINE)),
      ).not.toEqual([]);
    });

    test('a renewal that is 5 % too short', async () => {
      const control = ['semaphoreRenew', 'nowUs + ARGV[4] * 1000', 'nowUs + ARGV[4] * 950'] as const;
      expect(await violationsWith('semaphore', control, (text) => text.includes(LATE_DEADLINE))).not.toEqual(
        [],
      );
    });
  });

if (HOLDFAST_SEED === undefined)
  test('overtaken requests reveal a late copy of all() that replaces a held lock', async () => {
    const control = ['acquireAll', 'if mine > 0 then', 'if false then'] as const;
    const isReplaced = (text: string) => text.includes(LATE_DEADLINE) || text.includes('too early');
    expect(
      await violationsWith('set that releases a lock early', control, isReplaced, {
        overtaking: 'reconnect',
      }),
    ).not.toEqual([]);
  });

/** How many fixed seeds each kind of run gets. A quorum costs several times as much as one server. */
function seedsOf(kind: Kind): Record<'usual' | 'outages' | 'overtaking', number> {
  const { servers, ways, limited, limits }: Contest = CONTESTS[kind];
  const overtaking = servers === 3 ? 3 : 6;
  if (ways.some((way) => 'call' in way)) return { usual: servers === 3 ? 6 : 15, outages: 1, overtaking };
  if (limits) return { usual: servers === 3 ? 6 : 15, outages: 2, overtaking: 2 };
  return { usual: limited && servers === 3 ? 10 : 30, outages: 5, overtaking };
}

async function checkSeeds(
  kind: keyof typeof QUORUM_CONTESTS,
  seeds: number,
  variant?: Variant | ((seed: number) => Variant),
): Promise<void> {
  const first = HOLDFAST_SEED === undefined ? 1 : Number(HOLDFAST_SEED);
  const last = HOLDFAST_SEED === undefined ? seeds : first + (SEEDS ?? 1) - 1;
  const found: string[] = [];
  let grants = 0;
  for (let seed = first; seed <= last && found.length < 5; seed++) {
    const run = await simulate(
      seed,
      QUORUM_CONTESTS[kind],
      libraries,
      typeof variant === 'function' ? variant(seed) : variant,
    );
    grants += run.grants;
    for (const violation of run.violations) found.push(`seed ${seed}: ${violation}`);
  }
  expect(found).toEqual([]);
  if (HOLDFAST_SEED === undefined) expect(grants).toBeGreaterThan(5 * seeds);
}

/** Runs with a mutated script until there is a violation that `counts`. */
async function violationsWith(
  kind: keyof typeof QUORUM_CONTESTS,
  [script, right, wrong]: Contest['control'],
  counts: (violation: string) => boolean,
  variant: Variant = {},
): Promise<string[]> {
  expect(scripts[script].body, `the text to replace in ${script}`).toContain(right);
  let replaced = false;
  const edit = (body: string) => {
    replaced ||= body.includes(right);
    return body.replaceAll(right, wrong);
  };
  const found = await firstViolations(kind, { ...variant, edit }, counts);
  expect(replaced, 'a wrong script ran').toBe(true);
  return found;
}

async function firstViolations(
  kind: keyof typeof QUORUM_CONTESTS,
  variant: Variant,
  counts: (violation: string) => boolean,
): Promise<string[]> {
  const found: string[] = [];
  for (let seed = 1; seed <= CONTROL_SEEDS && found.length === 0; seed++)
    found.push(
      ...(await simulate(seed, QUORUM_CONTESTS[kind], libraries, variant)).violations.filter(counts),
    );
  return found;
}
