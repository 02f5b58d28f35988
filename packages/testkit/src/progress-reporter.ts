import { DefaultReporter, type TestModule, type TestSpecification } from 'vitest/node';

/** The largest run that still lists its files. */
const MAX_LISTED_FILES = 10;
const FILES_PER_PROGRESS_LINE = 50;

/**
 * Vitest's default reporter, except that a large run lists only the files that fail. A terminal shows
 * Vitest's live counters, and a log gets a few lines of progress.
 */
export default class ProgressReporter extends DefaultReporter {
  #totalFiles = 0;
  #endedFiles = 0;

  override onTestRunStart(specifications: readonly TestSpecification[]): void {
    super.onTestRunStart(specifications);
    this.#totalFiles = specifications.length;
    this.#endedFiles = 0;
  }

  override onTestModuleEnd(module: TestModule): void {
    super.onTestModuleEnd(module);
    this.#endedFiles++;
    if (!this.isTTY && this.#endedFiles % FILES_PER_PROGRESS_LINE === 0)
      this.log(`Progress: ${this.#endedFiles} of ${this.#totalFiles} files`);
  }

  protected override printTestModule(module: TestModule): void {
    if (this.#totalFiles <= MAX_LISTED_FILES || module.state() === 'failed') super.printTestModule(module);
  }
}
