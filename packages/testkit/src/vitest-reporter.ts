import type { Reporter, SerializedError, TestCase, TestModule, TestRunEndReason, Vitest } from 'vitest/node';

const SLOW_FILE_MS = 20_000;

/**
 * Prints a summary at the end of the output: a line `FAILED: …` for each failure, and
 * `N passed, N failed, N skipped`. It is printed even if the run was aborted. Failures outside of a test (in
 * a file, a hook, an unhandled rejection) are counted, too. Tests of other tiers (`--tags-filter=TAG` or
 * `!TAG`) get a line of their own, so "skipped" means that a test could not run. Slow files are listed first.
 */
export default class CountsReporter implements Reporter {
  #lines = ['0 passed, 1 failed, 0 skipped'];
  #filters: readonly string[] = [];

  /** Prints at the exit of the process, so that the summary comes after those of all other reporters. */
  onInit({ config }: Vitest): void {
    this.#filters = config.tagsFilter ?? [];
    process.once('exit', () => console.log(this.#lines.join('\n')));
  }

  onTestRunEnd(
    modules: readonly TestModule[],
    errors: readonly SerializedError[],
    reason: TestRunEndReason,
  ): void {
    const collected = modules.flatMap((one) => [...one.children.allTests()]);
    const tests = collected.filter((test) => !this.#filters.some((filter) => isFilteredOut(test, filter)));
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
    .map(({ file, ms }) => `Slow: ${Math.round(ms / 1_000)} s ${file}`);
}

function isFilteredOut(test: TestCase, filter: string): boolean {
  if (test.result().state !== 'skipped') return false;
  return filter.startsWith('!') ? test.tags.includes(filter.slice(1)) : !test.tags.includes(filter);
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
