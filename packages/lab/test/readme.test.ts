/** The README names source files as text, because the package that it ships in does not contain them. */
import { existsSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const ROOT = new URL('../../../', import.meta.url);

test("the sources in the README's table of the chapter exist", () => {
  const readme = readFileSync(new URL('README.md', ROOT), 'utf8');
  const paths: string[] = readme.match(/(?<=`)(packages|examples)\/[\w./-]+(?=`)/g) ?? [];
  expect(paths).toContain('packages/lab/src/steps/0-check-then-act.ts');
  expect(paths.filter((path) => !existsSync(new URL(path, ROOT)))).toEqual([]);
});
