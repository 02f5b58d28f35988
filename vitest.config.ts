import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { withoutExtraCaCerts } from './packages/testkit/src/extra-ca-certs.ts';
import { COMPILED_FILES, compiledSources } from './scripts/compiled-sources.ts';

const IS_STANDARD_TIER = process.argv.includes('--tags-filter=!extended');
/** Only scripts that have just built everything set this, so that no test runs against stale output. */
const USES_COMPILED = Boolean(process.env.HOLDFAST_TEST_COMPILED);
const plugins = USES_COMPILED ? [compiledSources()] : [];
const BUNDLES = /\/packages\/[^/]+\/bundle\//;

const TEST_FILES = ['packages', 'examples']
  .flatMap((root) => readdirSync(root).map((workspace) => `${root}/${workspace}/test`))
  .filter((folder) => existsSync(folder))
  .flatMap((folder) => readdirSync(folder, { recursive: true }).map((file) => `${folder}/${file}`))
  .filter((file) => file.endsWith('.test.ts'))
  .map((file) => ({ file, text: readFileSync(file, 'utf8') }));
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
const UNISOLATED_LIBRARY = /^packages\/holdfast\/test\/(adapters|behaviour|contract|quorum|ui|unit)\//;
/**
 * The same for the tools and the HTTP helpers, which have workers of their own. The simulations need a
 * process without real timers, and the tests of the drop-ins leave locks that throw when they are lost.
 */
const UNISOLATED_TOOLS = [
  /^packages\/holdfast\/test\/(integrations\/http|differential)\//,
  /^packages\/holdfast\/test\/(error-codes|generate-lua|layering|links|package|protocol)\.test\.ts$/,
  /^packages\/(bench|cli|gauntlet|lab|review|site)\/test\//,
];
const MOCKS_MODULES = /vi\.(mock|doMock|resetModules)\(/;
/**
 * Calls that observe process-wide state: timers, warnings, output, the heap or diagnostics channels. A file
 * that uses one runs in isolation, because timers from an earlier file can still fire after its `close()`.
 */
const WATCHES_PROCESS = [
  /getTimerCount|run(All|OnlyPending)Timers|ToNextTimer/,
  /spyOn\((globalThis|process|console)\b|process\.on(ce)?\(/,
  /memoryUsage|getActiveResourcesInfo|createHook|from 'node:diagnostics_channel'/,
];
const EXTENDED = /@module-tag extended/;
const UNISOLATED = testFiles((text, file) => UNISOLATED_LIBRARY.test(file) && canShareWorker(text));
/** Files that are extended as a whole run for so long that isolation costs them nothing. */
const SHARING_WORKERS = testFiles(
  (text, file) =>
    UNISOLATED_TOOLS.some((path) => path.test(file)) && canShareWorker(text) && !EXTENDED.test(text),
);
/** vitest can mock or reload only the modules that it has transformed, so these always get the sources. */
const MOCKING = testFiles((text) => MOCKS_MODULES.test(text));
const ALL = ['packages/*/test/**/*.test.ts', 'examples/*/test/**/*.test.ts'];
/**
 * To filter by tag, vitest has to load a file. `npm test` saves that time for files that are extended as a
 * whole.
 */
const EXCLUDED = [
  '**/node_modules/**',
  ...(IS_STANDARD_TIER ? testFiles((text) => EXTENDED.test(text)) : []),
];

function testFiles(matches: (text: string, file: string) => boolean): string[] {
  return TEST_FILES.filter(({ file, text }) => matches(text, file)).map(({ file }) => file);
}

function canShareWorker(text: string): boolean {
  return ![MOCKS_MODULES, ...WATCHES_PROCESS].some((pattern) => pattern.test(text));
}

/** The standard tier has only a few quick tests in these projects, so they share one phase there. */
function laterPhase(groupOrder: number, { maxWorkers }: { maxWorkers: number }) {
  return IS_STANDARD_TIER
    ? { maxWorkers: 2, sequence: { groupOrder: 1 } }
    : { maxWorkers, sequence: { groupOrder } };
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
    server: { deps: { external: USES_COMPILED ? [BUNDLES, COMPILED_FILES] : [BUNDLES] } },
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
        plugins,
        // Four, since the tests mostly wait: two kept two cores busy for less than half of the time, four for
        // three quarters. More would delay timers.
        test: {
          name: 'tests',
          setupFiles: CLI_SETUP,
          include: ALL,
          exclude: [
            ...EXCLUDED,
            ...UNISOLATED,
            ...SHARING_WORKERS,
            ...MOCKING,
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
          name: 'mocking',
          setupFiles: CLI_SETUP,
          include: MOCKING,
          exclude: EXCLUDED,
          maxWorkers: 4,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        plugins,
        test: {
          name: 'unisolated',
          include: UNISOLATED,
          exclude: [...EXCLUDED, STRESS],
          isolate: false,
          maxWorkers: 4,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        plugins,
        test: {
          name: 'unisolated tools',
          setupFiles: CLI_SETUP,
          include: SHARING_WORKERS,
          exclude: [...EXCLUDED, PROGRAMS, BENCH, LAB],
          isolate: false,
          maxWorkers: 4,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        plugins,
        test: {
          name: 'programs',
          setupFiles: CLI_SETUP,
          include: [PROGRAMS],
          isolate: false,
          exclude: EXCLUDED,
          ...laterPhase(1, { maxWorkers: 1 }),
        },
      },
      {
        extends: true,
        plugins,
        test: {
          name: 'stress',
          include: [STRESS],
          exclude: EXCLUDED,
          ...laterPhase(2, { maxWorkers: 2 }),
        },
      },
      {
        extends: true,
        plugins,
        test: {
          name: 'tools',
          include: [LAB, BENCH, INSTALL],
          exclude: EXCLUDED,
          ...laterPhase(3, { maxWorkers: 2 }),
        },
      },
      {
        extends: true,
        plugins,
        // Each test starts a server and three processes, and the tests of one file run concurrently.
        test: {
          name: 'recipes',
          include: [RECIPES],
          exclude: EXCLUDED,
          testTimeout: 300_000,
          ...laterPhase(4, { maxWorkers: 1 }),
        },
      },
    ],
  },
});
