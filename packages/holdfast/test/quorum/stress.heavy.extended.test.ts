/**
 * Stress test of the quorum lock: several processes contend on three nodes, while holders are killed,
 * paused beyond their ttl, and partitioned from some nodes in one or both directions. No two valid leases
 * overlap; tokens are in real-time order; a fenced resource never refuses the current holder, nor accepts a
 * write of an earlier holder after that of a later one.
 *
 * HOLDFAST_QUORUM_GRANTS sets the minimum number of grants.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { eventually, readHistory } from '../../../testkit/src/index.ts';
import { violations } from '../suites/stress/observer.ts';
import { FencedResource } from '../suites/stress/resource.ts';
import { Contenders } from './support/contenders.ts';
import { Nodes } from './support/nodes.ts';

const GRANTS = Number(process.env.HOLDFAST_QUORUM_GRANTS ?? 1_000);
const NAMES = ['stress:a', 'stress:b', 'stress:c'];
const SETTINGS = { processes: 4, names: NAMES, ttlMs: 500, waitMs: 5_000 };

async function runStress(nodes: Nodes, grants: number, { control = false, faults = true } = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-quorum-'));
  const resource = new FencedResource();
  await using pool = await Contenders.start(
    { ...SETTINGS, ports: nodes.ports, folder, control, faults },
    resource,
  );
  await pool.until(grants, 200_000);
  const sawEveryFault = () =>
    Object.values(pool.inflicted).every((count) => count > 3) &&
    resource.operations.some(({ accepted }) => !accepted);
  if (faults) await eventually(sawEveryFault, { withinMs: 120_000, what: 'every kind of fault happened' });
  await pool.end();
  const history = readHistory(pool.files);
  const { operations } = resource;
  const found = violations({ history, operations, limit: 1 });
  const count = (type: string) => history.filter((event) => event.type === type).length;
  const refused = operations.filter(({ accepted }) => !accepted).length;
  const counts = {
    asked: count('ask'),
    grants: count('got'),
    renewals: count('renewed'),
    lost: count('lost'),
  };
  const all = { ...counts, unreleased: count('unreleased'), refused, ...pool.inflicted };
  return { folder, found: [...pool.faults, ...found], all };
}

describe('a stress test on three nodes', () => {
  it(`has no overlap and no decreasing token in ${GRANTS} grants`, async () => {
    await using nodes = await Nodes.start(3);
    const from = performance.now();
    const { found, all, folder } = await runStress(nodes, GRANTS);
    const numbers = Object.entries(all).map(([what, n]) => `${what} ${n}`);
    console.info(
      `\nStress test over a quorum: ${numbers.join(', ')}; ${((performance.now() - from) / 1000).toFixed(1)} s\n`,
    );
    expect(found, `histories in ${folder}`).toEqual([]);
    // A run without faults proves nothing.
    for (const kind of ['kill', 'stop', 'cut', 'renewals'] as const)
      expect(all[kind], kind).toBeGreaterThan(3);
    expect(all.refused).toBeGreaterThan(0);
    for (const name of NAMES) await nodes.nothingLeft(name, 5_000);
    rmSync(folder, { recursive: true });
  }, 240_000);

  it('detects a broken lock that settles for one node', async () => {
    await using nodes = await Nodes.start(3);
    const wanted = [
      /stress:\w: 2 permits of 1 are held/,
      /a later grant has a lower token|writes of two leases are interleaved/,
    ];
    const seen = new Set<string>();
    const missing = () => wanted.filter((one) => !one.test([...seen].join('\n')));
    // Violations are random, so a slow machine may need several runs to see each kind.
    for (let runs = 0; runs < 5 && missing().length > 0; runs++) {
      const { found, folder } = await runStress(nodes, 300, { control: true, faults: false });
      for (const one of found) seen.add(one);
      rmSync(folder, { recursive: true });
    }
    expect(missing(), [...seen].join('\n')).toEqual([]);
  }, 240_000);
});
