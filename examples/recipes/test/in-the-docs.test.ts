/** The docs show the code that the tests run. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

function filesIn(relative: string, pattern: RegExp): { file: string; text: string }[] {
  const folder = fileURLToPath(new URL(relative, import.meta.url));
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => pattern.test(file))
    .map((file) => ({ file, text: readFileSync(join(folder, file), 'utf8') }));
}

const pages = [...filesIn('../../../docs/', /\.md$/), ...filesIn('../', /^[\w-]+\.md$/)];
const blocks = pages.flatMap(({ text }) =>
  [...text.matchAll(/^```(?:js|ts)\n(.*?)^```$/gms)].map(([, code = '']) => code),
);

// A page adds a few lines that call the recipe, so its imports may differ. docs.extended.test.ts checks those.
it.for(filesIn('../src/', /\.[cm]?[jt]s$/))('$file appears verbatim in a page', ({ text }) => {
  const code = text.replace(/^(import [^;]*;\n+)*/, '');
  const signature = /^export .*/m.exec(code)?.[0] ?? code;
  const shown = blocks.filter((block) => block.includes(signature));
  expect(shown.find((block) => block.includes(code)) ?? shown[0] ?? '').toContain(code);
});
