import { readdirSync, readFileSync } from 'node:fs';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { withoutExtraCaCerts } from './packages/testkit/src/extra-ca-certs.ts';

const TEST_FILES = ['packages', 'examples']
  .flatMap((root) => readdirSync(root, { recursive: true }).map((file) => `${root}/${file}`))
  .filter((file) => file.endsWith('.test.ts'));
/** These start many busy processes: they run last, so that they do not delay other tests' timers. */
const PROGRAMS =
  '{examples/{first-run,game-company,streaming,soft-cap}/test/**/*,packages/cli/test/contention}.test.ts';
const RECIPES = 'examples/recipes/test/**/*.test.ts';
const STRESS = 'packages/holdfast/test/{stress/**/*,quorum/stress}.test.ts';
const LAB = 'packages/lab/test/{cli,market,page,steps-locks,steps-semaphores,step-8}.test.ts';
const BENCH = 'packages/bench/test/main.test.ts';
const CLI_SETUP = './packages/cli/test/support/setup.ts';
const INSTALL = 'packages/holdfast/test/install/*.test.ts';
/**
 * These files run without isolation, since reloading the library and the clients takes longer than many of
 * them. They must not leak state.
 */
const UNISOLATED = 'packages/holdfast/test/{adapters,behaviour,contract,quorum,ui,unit}/**/*.test.ts';
/**
 * The same for the tools and the HTTP helpers, which have workers of their own. The simulations need a
 * process without real timers, and the tests of the drop-ins leave locks that throw when they are lost.
 */
const UNISOLATED_TOOLS =
  /^packages\/(holdfast\/test\/(integrations\/http|differential)|(bench|cli|gauntlet|review)\/test)\//;
const NEEDS_ISOLATION = /vi\.(mock|doMock|resetModules)\(/;
const EXTENDED = /@module-tag extended/;
/** Files that are extended as a whole run for so long that isolation costs them nothing. */
const SHARING_WORKERS = testFiles(
  (text, file) => UNISOLATED_TOOLS.test(file) && !NEEDS_ISOLATION.test(text) && !EXTENDED.test(text),
);
const ALL = ['packages/*/test/**/*.test.ts', 'examples/*/test/**/*.test.ts'];
/**
 * To filter by tag, vitest has to load a file. `npm test` saves that time for files that are extended as a
 * whole.
 */
const EXCLUDED = [
  '**/node_modules/**',
  ...(process.argv.includes('--tags-filter=!extended') ? testFiles((text) => EXTENDED.test(text)) : []),
];

function testFiles(matches: (text: string, file: string) => boolean): string[] {
  return TEST_FILES.filter((file) => matches(readFileSync(file, 'utf8'), file));
}

/**
 * Starts the slowest files first: the contracts, the model and the install tests. Sorted by size, they would
 * run last while the other workers idle.
 */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const isLong = ({ moduleId }: TestSpecification) => /\/test\/(contract|install|model)\//.test(moduleId);
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))];
  }
}

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    env: withoutExtraCaCerts(),
    // Node loads built code as it is, which saves transforming the bundles.
    server: { deps: { external: [/\/packages\/[^/]+\/bundle\//] } },
    globalSetup: './scripts/require-server.ts',
    reporters: ['default', './packages/testkit/src/vitest-reporter.ts'],
    testTimeout: 60_000,
    tags: [{ name: 'extended', description: 'Slow, or needs more than a Redis: not part of `npm test`.' }],
    hookTimeout: 60_000,
    // Contract tests mostly wait, so they run concurrently. A higher limit would delay their timers.
    maxConcurrency: 4,
    projects: [
      {
        extends: true,
        // Four, since the tests mostly wait: two kept two cores busy for less than half of the time, four for
        // three quarters. More would delay timers.
        test: {
          name: 'tests',
          setupFiles: CLI_SETUP,
          include: ALL,
          exclude: [
            ...EXCLUDED,
            UNISOLATED,
            ...SHARING_WORKERS,
            PROGRAMS,
            RECIPES,
            STRESS,
            BENCH,
            LAB,
            INSTALL,
          ],
          maxWorkers: 4,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'unisolated',
          include: [UNISOLATED],
          exclude: [...EXCLUDED, STRESS],
          isolate: false,
          maxWorkers: 4,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'unisolated tools',
          setupFiles: CLI_SETUP,
          include: SHARING_WORKERS,
          exclude: [...EXCLUDED, PROGRAMS, BENCH],
          isolate: false,
          maxWorkers: 4,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'programs',
          setupFiles: CLI_SETUP,
          include: [PROGRAMS],
          isolate: false,
          exclude: EXCLUDED,
          maxWorkers: 1,
          sequence: { groupOrder: 1 },
        },
      },
      {
        extends: true,
        test: {
          name: 'stress',
          include: [STRESS],
          exclude: EXCLUDED,
          maxWorkers: 2,
          sequence: { groupOrder: 2 },
        },
      },
      {
        extends: true,
        test: {
          name: 'tools',
          include: [LAB, BENCH, INSTALL],
          exclude: EXCLUDED,
          maxWorkers: 2,
          sequence: { groupOrder: 3 },
        },
      },
      {
        extends: true,
        // Each test starts a server and three processes, and the tests of one file run concurrently.
        test: {
          name: 'recipes',
          include: [RECIPES],
          exclude: EXCLUDED,
          maxWorkers: 1,
          testTimeout: 300_000,
          sequence: { groupOrder: 4 },
        },
      },
    ],
  },
});
