import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../../testkit/src/index.ts';
import { ROOT } from '../src/tools.ts';

test('the API report omits comments and internals, and detects a change to a type that is not exported', () => {
  const root = temporaryFolder();
  const dist = join(root, 'packages/holdfast/dist');
  mkdirSync(dist, { recursive: true });
  cpSync(join(ROOT, 'scripts'), join(root, 'scripts'), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(root, 'node_modules'));
  writeFileSync(join(root, 'scripts/build/entries.mjs'), "export const ENTRIES = { '.': 'index' };");
  writeFileSync(join(dist, 'mode.d.ts'), "export type Mode = 'read';");
  writeFileSync(
    join(dist, 'index.d.ts'),
    `type Secret = 1;
export declare class Lock {
  #private;
  /** @internal */
  constructor(secret: Secret);
  /** Takes 1 µs. */
  mode(): import('./mode.ts').Mode;
}`,
  );
  const generate = (...args: string[]) =>
    execFileSync(process.execPath, [join(root, 'scripts/generate/generate-api.mjs'), ...args], {
      stdio: 'pipe',
    });

  generate();
  const blocks = readFileSync(join(root, 'packages/holdfast/API.md'), 'utf8').match(/(?<=```ts\n)[^`]*/g);
  expect(blocks).toEqual(['class Lock {\n  mode(): Mode;\n}\n', "type Mode = 'read';\n"]);

  writeFileSync(join(dist, 'mode.d.ts'), "export type Mode = 'write';");
  expect(() => generate('--check')).toThrow('differ from API.md');
});
