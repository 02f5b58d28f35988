import { type RunnerTestFile, TestRunner } from 'vitest';

/** Tags all tests of a `*.extended.test.ts` file, so that one filter selects whole files and single tests. */
export default class TaggingRunner extends TestRunner {
  override onCollectStart(file: RunnerTestFile): void {
    if (file.name.endsWith('.extended.test.ts')) file.tags = [...(file.tags ?? []), 'extended'];
    super.onCollectStart(file);
  }
}
