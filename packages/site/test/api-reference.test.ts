import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../../testkit/src/index.ts';
import { ROOT } from '../src/tools.ts';

const CONTENTS = `
export const INTRODUCTION = '';
export const FIRST_METHODS = [];
export const PAGES = [{ file: 'a.md', title: 'A', summary: '', guides: '', exports: { holdfast: ['Lock'] } }];`;

const DECLARATIONS = `
type Mode = 'read';
declare class Base {
  /** Ends it. */
  close(): void;
}
/**
 * A mutex.
 * @example
 * new Lock();
 */
export declare class Lock extends Base {
  /** @internal */
  secret: string;
  /** What it allows. */
  readonly mode?: Mode | undefined;
  /**
   * Waits until
   * \`Lock.close\`.
   * @param ms How long.
   * @throws RangeError for a negative time
   */
  wait(ms: number): Mode;
}
export {};`;

/** A repository with the real generator, and a package that has these declarations. */
function repository() {
  const root = temporaryFolder();
  mkdirSync(join(root, 'packages/holdfast/dist'), { recursive: true });
  cpSync(join(ROOT, 'scripts'), join(root, 'scripts'), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(root, 'node_modules'));
  writeFileSync(join(root, 'scripts/build/entries.mjs'), "export const ENTRIES = { '.': 'index' };");
  writeFileSync(join(root, 'scripts/generate/api-reference/contents.mjs'), CONTENTS);
  return {
    page: () => readFileSync(join(root, 'docs/api/a.md'), 'utf8'),
    generate(declarations: string, ...args: string[]) {
      writeFileSync(join(root, 'packages/holdfast/dist/index.d.ts'), declarations);
      execFileSync(process.execPath, [join(root, 'scripts/generate/generate-reference.mjs'), ...args], {
        stdio: 'pipe',
      });
    },
  };
}

test('shows comments, examples, inherited members and linked types, but no internals', () => {
  const { generate, page } = repository();
  generate(DECLARATIONS);
  for (const text of [
    'A mutex.\n\nExample:\n\n```ts\nnew Lock();\n```',
    '- **`mode?`** ([`Mode`](#mode)): What it allows.',
    'Waits until [`Lock.close`](#lockclose).\n\n- `ms`: How long.\n\nThrows a `RangeError` for a negative time.',
    '### Lock.close',
    "type Mode = 'read';",
  ])
    expect(page()).toContain(text);
  expect(page()).not.toMatch(/secret|Base/);
});

test.each([
  ['export { Lock }', false],
  ['export { type Lock }', true],
  ['export type { Lock }', true],
])('says whether the class of `%s` is a type only', (statement, isTypeOnly) => {
  const { generate, page } = repository();
  generate(DECLARATIONS.replace('export declare', 'declare').replace('export {}', statement));
  expect(page().includes('as a type only')).toBe(isTypeOnly);
});

test('the package exports exactly those classes that the pages do not call types', () => {
  const classes = readdirSync(join(ROOT, 'docs/api')).flatMap((file) =>
    [
      ...readFileSync(join(ROOT, 'docs/api', file), 'utf8').matchAll(/^## (\w+).*\n\n\*Class, (.*?)\*/gm),
    ].flatMap(([, name, origin = '']) =>
      [...origin.matchAll(/`(holdfast\S*)`/g)].map(([, entry]) => [
        entry,
        name,
        !origin.includes('type only'),
      ]),
    ),
  );
  expect(classes).toContainEqual(['holdfast', 'Lease', false]);
  const program = `
    const found = ${JSON.stringify(classes)}.map(async ([entry, name]) => [entry, name, name in await import(entry)]);
    console.log(JSON.stringify(await Promise.all(found)));`;
  const found = execFileSync(process.execPath, ['--input-type=module', '-e', program], { cwd: ROOT });
  expect(JSON.parse(String(found))).toEqual(classes);
});

test('the check fails once a comment has changed, and leaves the page alone', () => {
  const { generate, page } = repository();
  generate(DECLARATIONS);
  generate(DECLARATIONS, '--check');
  expect(() => generate(DECLARATIONS.replace('A mutex', 'A lock'), '--check')).toThrow('a.md is out of date');
  expect(page()).toContain('A mutex');
});

test('the check fails once a type has changed that is used but not exported', () => {
  const { generate } = repository();
  generate(DECLARATIONS);
  expect(() => generate(DECLARATIONS.replace("'read'", "'write'"), '--check')).toThrow('a.md is out of date');
});

test('names each export or member that lacks a comment, an example or a page', () => {
  const bare = 'export declare class Lock { wait(): void }\nexport type Mode = 1;';
  expect(() => repository().generate(bare)).toThrow(
    /Mode is on no page.*Lock has no doc comment.*Lock has no @example.*Lock.wait has no doc comment/s,
  );
});
