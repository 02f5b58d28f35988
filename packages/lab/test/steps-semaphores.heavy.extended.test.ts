// @module-tag nightly
/** Steps 4 to 7: every interleaving of every scenario, and its shortest failure. */
import { describe, expect, test, vi } from 'vitest';
import { explore } from '../src/explore/explore.ts';
import type { Exploration, Scenario } from '../src/explore/scenario.ts';
import { basicSemaphore } from '../src/steps/4-basic-semaphore.ts';
import { fairSemaphore } from '../src/steps/5-fair-semaphore.ts';
import { guardedFairSemaphore } from '../src/steps/6-guarded-fair-semaphore.ts';
import { refreshedSemaphore } from '../src/steps/7-refresh.ts';
import { ownServer } from './own-server.ts';

// An exploration is thousands of runs, so its duration depends on the CPU time available.
vi.setConfig({ testTimeout: 300_000 });

const lab = ownServer();

const steps = [basicSemaphore, fairSemaphore, guardedFairSemaphore, refreshedSemaphore];
const scenarios = steps.flatMap(({ id, scenarios }) =>
  scenarios.map((scenario) => ({ title: `${id}: ${scenario.name}`, scenario })),
);
const these = (expects: Scenario['expects']) =>
  scenarios.filter(({ scenario }) => scenario.expects === expects);

const known = new Map<Scenario, Promise<Exploration>>();
function exploreAll(scenario: Scenario): Promise<Exploration> {
  const found = known.get(scenario) ?? explore(scenario, lab.own, { maxOrders: 3_000, seed: 1 });
  known.set(scenario, found);
  return found;
}

/** The trace of each bug: actor, command, reply, for the commands that matter. */
const stories: Readonly<Record<string, readonly string[]>> = {
  // A came first, and yet both of the others rank below the limit.
  '4: a clock 10 ms ahead': ['A ZRANK 0', 'B ZRANK 0', 'C ZRANK 1'],
  // C came last, and ranks first.
  '4: a clock 10 ms behind': ['A ZRANK 0', 'B ZRANK 1', 'C ZRANK 0'],
  '4: the same millisecond': ['B ZADD 1', 'B ZRANK 0', 'A ZADD 1', 'A ZRANK 0'],
  '4: read early, added late': ['A reads', 'B reads', 'B ZADD 1', 'B ZRANK 0', 'A ZADD 1', 'A ZRANK 0'],
  '5: one permit left, commands one by one': ['A INCR 2', 'B INCR 3', 'B ZRANK 1', 'A ZRANK 1'],
  '5: one permit left, each pipeline in MULTI/EXEC': ['A INCR 2', 'B INCR 3', 'B ZRANK 1', 'A ZRANK 1'],
  '6: the guard expires between the pipelines': [
    ...['A SET OK', 'A INCR 1', 'time guard'],
    ...['B SET OK', 'B INCR 2', 'B ZRANK 0', 'B EVAL 1'],
    ...['A ZRANK 0', 'A EVAL 0'],
  ],
  '6: a clock ahead by a whole timeout': [
    ...['A ZREMRANGEBYSCORE 0', 'A ZRANK 0'],
    ...['B ZREMRANGEBYSCORE 1', 'B ZRANK 0'],
  ],
  '7: the refresh reply is ignored': ['B ZREMRANGEBYSCORE 1', 'B ZRANK 0', 'A continues'],
  '7: no rollback, then a second refresh': ['B ZREMRANGEBYSCORE 1', 'B ZRANK 0', 'A continues'],
  '7: no rollback: an orphaned permit': ['B ZREMRANGEBYSCORE 1', 'A knows', 'B ZINTERSTORE 1', 'B ZRANK 1'],
};

/** Gives each queued command its part of the reply to EXEC. */
function withReplies<Line extends { what: string; reply: string }>(lines: readonly Line[]): Line[] {
  return lines.map((line, i) => {
    if (line.reply !== 'QUEUED') return line;
    const exec = lines.findIndex(({ what }, at) => at > i && what === 'EXEC');
    const replies = lines[exec]?.reply.slice(1, -1).split(', ');
    return { ...line, reply: replies?.at(i - exec) };
  });
}

/** The lines about the same commands as `story`, in its form. */
function told({ shortest }: Exploration, story: readonly string[]): readonly string[] {
  const words = new Set(story.map((line) => line.split(' ')[1]));
  const lines = withReplies(shortest?.lines ?? []).map(({ who, what, reply }) => ({
    who,
    word: what.split(' ')[0],
    reply,
  }));
  const isCommand = (word = '') => word === word.toUpperCase();
  return lines
    .filter(({ word }) => words.has(word))
    .map(({ who, word, reply }) => `${who} ${word}${isCommand(word) ? ` ${reply}` : ''}`);
}

describe('broken semaphores fail with the textbook counterexample', () => {
  test.for(these('bug'))('$title', async ({ title, scenario }) => {
    const found = await exploreAll(scenario);
    expect(found.complete).toBe(true);
    expect(found.bad).toBeGreaterThan(0);
    const story = stories[title] ?? [];
    expect(told(found, story)).toEqual(story);
    expect(story).not.toEqual([]);
  });
});

describe('a correct semaphore has no failing interleaving', () => {
  test.for(these('no bug'))('$title', async ({ scenario }) => {
    expect(await exploreAll(scenario)).toMatchObject({ complete: true, bad: 0 });
  });
});

describe('correct semaphores do not pass vacuously', () => {
  test.for(these('no bug'))('$title', async ({ scenario }) => {
    // With one permit fewer, or without its holder, the same actors exceed the limit.
    const { limit = 1, verdict, setup = [] } = scenario;
    const harder = { ...scenario, limit: limit - 1, setup: verdict?.name === 'stolen' ? [] : setup };
    const found = await explore(harder, lab.own, { maxOrders: 100, seed: 1 });
    expect(found.bad).toBeGreaterThan(0);
  });
});

test('a tie is decided by the names: both entries have the same score', async () => {
  const scenario = basicSemaphore.scenarios.find(({ name }) => name === 'the same millisecond') as Scenario;
  const { shortest } = await exploreAll(scenario);
  const [b, a] =
    shortest?.lines.filter(({ what }) => what.startsWith('ZADD')).map(({ what }) => what.split(' ')) ?? [];
  expect([b?.[3], a?.[3]]).toEqual(['b1', 'a1']);
  expect(a?.[2]).toBe(b?.[2]);
});

test('without clock skew, the failure needs entries that arrive out of sequence', async () => {
  const scenario = basicSemaphore.scenarios.find(({ name }) => name === 'read early, added late') as Scenario;
  const { shortest } = await exploreAll(scenario);
  const times =
    shortest?.lines.filter(({ what }) => what.startsWith('ZADD')).map(({ what }) => what.split(' ')[2]) ?? [];
  expect(times).toHaveLength(2);
  expect(Number(times[0])).toBeGreaterThan(Number(times[1]));
});
