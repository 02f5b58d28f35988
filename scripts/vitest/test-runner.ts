import { type RunnerTestFile, type TestContext, TestRunner } from 'vitest';
import type {} from '../../packages/testkit/src/vitest-reporter.ts'; // Declares `isInOtherTier`.

/** Each test of a recipe starts a server and three processes. These cover most of the library's calls. */
const SAMPLE_RECIPES = /\/(cache-fill|edit-lock|frameworks|graceful-shutdown|leader|tenant-limits)\./;

/** Tags all tests of a `*.extended.test.ts` file, so that one filter selects whole files and single tests. */
export default class TaggingRunner extends TestRunner {
  override onCollectStart(file: RunnerTestFile): void {
    if (file.name.endsWith('.extended.test.ts')) {
      const isNightly = file.name.startsWith('examples/recipes/') && !SAMPLE_RECIPES.test(file.name);
      file.tags = [...(file.tags ?? []), isNightly ? 'nightly' : 'extended'];
    }
    super.onCollectStart(file);
  }

  override extendTaskContext(context: TestContext): TestContext {
    context.task.meta.isInOtherTier = !TestRunner.matchesTags(context.task.tags ?? []);
    return super.extendTaskContext(context);
  }
}
