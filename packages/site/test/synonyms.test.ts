import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../../testkit/src/index.ts';
import { readPages } from '../src/pages.ts';
import { readAlternatives, readSynonyms } from '../src/synonyms.ts';
import { ROOT } from '../src/tools.ts';

function rootWith(...lines: string[]): string {
  const root = temporaryFolder();
  mkdirSync(join(root, 'packages/site'), { recursive: true });
  writeFileSync(join(root, 'packages/site/synonyms.md'), lines.join('\n'));
  return root;
}

function synonymsIn(...lines: string[]) {
  return readSynonyms(rootWith(...lines), {
    pages: ['docs/a.md', 'docs/README.md'],
    repository: 'https://example.com',
  });
}

test('a synonym belongs to the address that its page or section has in the index', () => {
  expect(
    synonymsIn(
      'An introduction.',
      '- [A](../../docs/a.md#b): one, two words',
      '- [A](../../docs/a.md#b): three',
      '- [Index](../../docs/README.md): four',
    ),
  ).toEqual({ '/docs/a.html#b': ['one', 'two words', 'three'], '/docs/': ['four'] });
});

test('a line that begins with a word lists its alternatives, and belongs to no page', () => {
  const lines = ['- `job`: task, chore', '- [A](../../docs/a.md): one'];
  expect(readAlternatives(rootWith(...lines))).toEqual({ job: ['task', 'chore'] });
  expect(synonymsIn(...lines)).toEqual({ '/docs/a.html': ['one'] });
});

test.each(['- [A](../../docs/a.md) without a colon', '- [Gone](../../docs/gone.md): one'])(
  '"%s" is refused',
  (line) => expect(() => synonymsIn(line)).toThrow(line),
);

test("the site's synonyms all belong to its pages", () => {
  const targets = { pages: [...readPages(ROOT).keys()], repository: undefined };
  expect(readSynonyms(ROOT, targets)).not.toEqual({});
});
