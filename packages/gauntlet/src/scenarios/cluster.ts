/**
 * Runs on a Cluster in which slots move to other masters, masters hand over to their replicas, and masters
 * are killed.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, type ClusterNode, eventually, keySlot, startCluster } from '@holdfast/testkit';
import type { Fault } from '../faults/fault.ts';
import { clusterTestbed } from '../harness/testbed.ts';
import { runTrial } from '../harness/trial.ts';
import type { Random } from '../random.ts';
import { type Outcome, outcomeOf, type Scenario } from './scenario.ts';

const ALLOWED_ERRORS = ['ConnectionError', 'AcquireTimeoutError'];
/** The errors of calls during an outage that lasts longer than their deadline. */
const DOWN = ['ConnectionError', 'ServerRefusedError'];
const NAMES = ['gauntlet:a', 'gauntlet:b', 'gauntlet:c', 'gauntlet:d', 'gauntlet:e', 'gauntlet:f'];
/** How long the keys of a moving slot are on both masters. */
const BETWEEN_MS = 200;
/** Time until every client has the new map of the cluster. */
const DISCOVERY_MS = 2_000;

function migration(cluster: Cluster): Fault {
  return {
    what: 'slot migrated under load',
    graceMs: (ttlMs) => ttlMs + 500,
    exclusive: true,
    async inject({ names }, random) {
      const slot = keySlot(random.pick(names));
      const home = await cluster.nodeForSlot(slot);
      const [target] = await somePair(cluster, random);
      if (target === home) return undefined;
      const moving = await cluster.startMigration(slot, cluster.nodes.indexOf(target));
      await sleep(BETWEEN_MS);
      await moving.moveKeys();
      await sleep(BETWEEN_MS / 2);
      await moving.moveKeys();
      await moving.finish();
      return {};
    },
  };
}

/** A random master with its replica, by their current roles. */
async function somePair(
  cluster: Cluster,
  random: Random,
): Promise<[master: ClusterNode, replica: ClusterNode]> {
  const first = random.below(3);
  const pair = cluster.nodes.filter((node, i) => i === first || node.masterIndex === first);
  const isMaster = async ({ server }: ClusterNode) =>
    ((await server.command('ROLE')) as unknown[])[0] === 'master';
  const [one, other] = pair;
  if (one === undefined || other === undefined) throw new Error(`master ${first} has no replica`);
  return (await isMaster(one)) ? [one, other] : [other, one];
}

function planned(cluster: Cluster): Fault {
  return {
    what: 'planned CLUSTER FAILOVER',
    graceMs: (ttlMs) => ttlMs + DISCOVERY_MS,
    exclusive: true,
    async inject(_, random) {
      const [, replica] = await somePair(cluster, random);
      await cluster.failover(replica);
      return {};
    },
  };
}

function death(cluster: Cluster): Fault {
  return {
    what: 'Cluster primary killed',
    graceMs: (ttlMs) => ttlMs + DISCOVERY_MS,
    exclusive: true,
    losesData: true,
    async inject(_, random) {
      const [master, replica] = await somePair(cluster, random);
      await master.server.kill9();
      const promoted = async () => ((await replica.server.command('ROLE')) as unknown[])[0] === 'master';
      await eventually(promoted, { withinMs: 15_000, what: 'its replica is promoted' });
      await eventually(
        async () => /cluster_state:ok/.test(String(await replica.server.command('CLUSTER', 'INFO'))),
        { withinMs: 15_000, what: 'the cluster works again' },
      );
      await master.server.start();
      await cluster.settled();
      return {};
    },
  };
}

/** The old primary stays stopped, with its connections open, until every worker has found the new one. */
function silence(cluster: Cluster): Fault {
  return {
    what: 'Cluster primary silent',
    graceMs: (ttlMs) => ttlMs + DISCOVERY_MS,
    exclusive: true,
    losesData: true,
    async inject({ pool }, random) {
      const [primary, { server: replica }] = await somePair(cluster, random);
      const hasRole = async ({ server }: Pick<ClusterNode, 'server'>, role: string) =>
        String(await server.command('ROLE')).startsWith(role);
      const users = async () =>
        String(await replica.command('CLIENT', 'LIST')).match(/ idle=[01] .* cmd=eval/g) ?? [];
      primary.server.stop();
      try {
        await eventually(() => hasRole({ server: replica }, 'master'), {
          withinMs: 30_000,
          what: 'its replica is promoted',
        });
        await eventually(async () => (await users()).length >= pool.running.length, {
          what: 'every worker uses the new primary',
        });
      } finally {
        primary.server.cont();
      }
      await eventually(() => hasRole(primary, 'slave'), { what: 'the old primary is a replica' });
      await cluster.settled();
      return {};
    },
  };
}

/** For one run with all of them. After each, the nodes get the time to agree on their new roles. */
export const clusterFaults = (cluster: Cluster): Fault[] =>
  [migration, planned, death, silence].map((fault) => ({ ...fault(cluster), quietMs: 10_000 }));

interface Part {
  readonly what: string;
  readonly fault: (cluster: Cluster) => Fault;
  readonly times: number;
  readonly durationMs: number;
  readonly allowedShortErrors?: readonly string[];
  readonly allowedReleaseErrors?: readonly string[];
}

const parts: readonly Part[] = [
  { what: 'slots', fault: migration, times: 10, durationMs: 8_000, allowedShortErrors: DOWN },
  { what: 'planned failovers', fault: planned, times: 5, durationMs: 10_000 },
  {
    what: 'primary crashes',
    fault: death,
    times: 3,
    durationMs: 9_000,
    allowedShortErrors: DOWN,
    allowedReleaseErrors: DOWN,
  },
];

async function run({ what, fault, times, ...rest }: Part, cluster: Cluster, seed: number): Promise<Outcome> {
  const own = fault(cluster);
  const plan = {
    ...{
      workers: 4,
      callers: 3,
      ttlMs: 400,
      waitMs: 10_000,
      allowedErrors: ALLOWED_ERRORS,
      names: NAMES,
      ...rest,
    },
    ...{ customFaults: { fault: own }, customPlanned: { fault: times } },
  };
  const result = await runTrial(clusterTestbed(cluster), plan, seed);
  const hits = [{ fault: own.what, hits: result.hits.get('fault') ?? 0, wanted: times }];
  return { ...outcomeOf({ what: `Cluster, ${what}`, result }), hits };
}

export const cluster: Scenario = {
  id: 'cluster',
  what: 'slot migrations, planned failovers and primary crashes in a Cluster',
  onlyFull: true,
  async run({ seed }) {
    await using started = await startCluster({ nodeTimeoutMs: 1_000 });
    const outcomes: Outcome[] = [];
    for (const part of parts) outcomes.push(await run(part, started, seed));
    return outcomes;
  },
};
