import type { Reporter, SerializedError, TestCase, TestModule, TestRunEndReason, Vitest } from 'vitest/node';

declare module 'vitest' {
  interface TaskMeta {
    /** `--tags-filter` leaves the test out. Vitest tells only the runner, which sets this. */
    isInOtherTier?: boolean;
  }
}

const SLOW_FILE_MS = 20_000;
/** How many slow files are listed. Outside of CI, the summary has to fit on a screen. */
const MAX_SLOW_FILES = process.env.CI ? Number.POSITIVE_INFINITY : 3;

/**
 * Prints a summary at the end of the output: a line `FAILED: …` for each failure, and
 * `N passed, N failed, N skipped`. It is printed even if the run was aborted. Failures outside of a test (in
 * a file, a hook, an unhandled rejection) are counted, too. Tests of other tiers (`--tags-filter`) get a
 * line of their own, so "skipped" means that a test could not run. Such tests are listed as `NOT RUN: …`,
 * unless their note begins with "not applicable". If a timeout ends the run, `UNFINISHED: …` names what was
 * running.
 */
export default class CountsReporter implements Reporter {
  #lines = ['0 passed, 1 failed, 0 skipped'];
  #isSelected: (test: TestCase) => boolean = () => true;
  /** The names of the files and tests that have started, by id. */
  readonly #started = new Map<string, string>();
  /**
   * The ids of those that have ended. Vitest processes a worker's batches of events concurrently, so a test's
   * result can be reported before its start.
   */
  readonly #ended = new Set<string>();

  /** Prints at the exit of the process, so that the summary comes after those of all other reporters. */
  onInit({ config }: Vitest): void {
    this.#isSelected = (test) =>
      !test.meta().isInOtherTier &&
      (config.testNamePattern?.test(test.fullName.replaceAll(' > ', ' ')) ?? true);
    // Vitest exits only after a timer, and a repeated signal would end it first, without an `exit` event.
    process.prependListener('SIGTERM', () => process.exit(143));
    process.once('exit', () => {
      const unfinished = [...this.#started]
        .filter(([id]) => !this.#ended.has(id))
        .map(([, name]) => `UNFINISHED: ${name}`);
      console.log([...unfinished, ...this.#lines].join('\n'));
    });
  }

  onTestRunStart(): void {
    this.#started.clear();
    this.#ended.clear();
  }

  onTestModuleQueued({ id, relativeModuleId }: TestModule): void {
    this.#started.set(id, relativeModuleId);
  }

  onTestModuleEnd({ id }: TestModule): void {
    this.#ended.add(id);
  }

  onTestCaseReady({ id, module, fullName }: TestCase): void {
    this.#started.set(id, `${module.relativeModuleId} > ${fullName}`);
  }

  onTestCaseResult({ id }: TestCase): void {
    this.#ended.add(id);
  }

  onTestRunEnd(
    modules: readonly TestModule[],
    errors: readonly SerializedError[],
    reason: TestRunEndReason,
  ): void {
    const collected = modules.flatMap((one) => [...one.children.allTests()]);
    const tests = collected.filter((test) => test.result().state !== 'skipped' || this.#isSelected(test));
    const count = (...wanted: string[]) =>
      tests.filter((test) => wanted.includes(test.result().state)).length;
    const failures = [
      ...tests.filter((test) => test.result().state === 'failed').map(failedTest),
      ...modules.flatMap(suiteErrors),
      ...errors.map((error) => `outside a test: ${firstLine(error)}`),
    ];
    const failed = failures.length || (reason === 'passed' ? 0 : 1);
    const skipped = count('skipped', 'pending');
    const others = collected.length - tests.length;
    const tiers = `Of Vitest's ${others + skipped} skipped tests, ${others} belong to other tiers and ${skipped} could not run here.`;
    this.#lines = [
      ...slowFiles(modules),
      ...(others > 0 ? [tiers] : []),
      ...new Set(tests.flatMap(notRun)),
      ...failures.map((failure) => `FAILED: ${failure}`),
      `${count('passed')} passed, ${failed} failed, ${skipped} skipped`,
    ];
  }
}

function slowFiles(modules: readonly TestModule[]): string[] {
  return modules
    .map((module) => {
      const { collectDuration, duration } = module.diagnostic();
      return { file: module.relativeModuleId, ms: collectDuration + duration };
    })
    .filter(({ ms }) => ms >= SLOW_FILE_MS)
    .sort((a, b) => b.ms - a.ms)
    .slice(0, MAX_SLOW_FILES)
    .map(({ file, ms }) => `Slow: ${Math.round(ms / 1_000)} s ${file}`);
}

function notRun(test: TestCase): string[] {
  const result = test.result();
  if (result.state !== 'skipped' || result.note?.startsWith('not applicable')) return [];
  const why = (result.note ?? test.fullName).replace('NOT RUN: ', '');
  return [`NOT RUN: ${test.module.relativeModuleId}: ${why}`];
}

function failedTest(test: TestCase): string {
  return `${test.module.relativeModuleId} > ${test.fullName}: ${firstLine(test.result().errors?.[0])}`;
}

/**
 * The errors of files and suites that failed to load or in a hook. Their tests may be reported as skipped.
 */
function suiteErrors(module: TestModule): string[] {
  return [module, ...module.children.allSuites()].flatMap((part) =>
    part.errors().map((error) => `${module.relativeModuleId}, outside a test: ${firstLine(error)}`),
  );
}

function firstLine(error: { message: string } | undefined): string {
  return error?.message.split('\n', 1)[0] ?? 'no error message';
}
