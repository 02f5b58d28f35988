import { expect, test } from 'vitest';
import { readPages } from '../src/pages.ts';
import { ROOT } from '../src/tools.ts';

/** The API reference is left out: its generator does not break long types or comments. */
const MANUAL = /^(README|docs\/(?!api\/))/;

test('the code in the manual fits the 80 columns of the site', () => {
  const pages = [...readPages(ROOT)].filter(([file]) => MANUAL.test(file));
  const lines = pages.flatMap(([file, text]) =>
    [...text.matchAll(/^ *```(\w*)\n(.*?)^ *```$/gms)]
      // Plain text scrolls instead of wrapping. It is for output, and for lines that cannot be broken.
      .filter(([, language]) => language !== 'text')
      .flatMap(([, , code = '']) => code.split('\n').map((line) => ({ file, line }))),
  );
  expect(lines.length).toBeGreaterThan(500);
  expect(lines.filter(({ line }) => line.length > 80)).toEqual([]);
});
