import { expect, test } from 'vitest';
import { readMentions } from '../src/mentions.ts';

const mentionsIn = (markdown: string) =>
  readMentions(
    new Map([
      ['docs/start/a.md', markdown],
      ['docs/b.md', ''],
      ['docs/README.md', ''],
    ]),
  );

test('a link gives its text and its sentence to its target', () => {
  expect(mentionsIn('**One.** Set [a limit](../b.md#limit) first. Three.')).toEqual({
    '/docs/b.html#limit': [{ text: 'a limit', sentence: 'Set a limit first.' }],
  });
});

test("a link to the same page or to a README has the address that the search's index has", () => {
  expect(Object.keys(mentionsIn('[a](#below), [b](../README.md)'))).toEqual([
    '/docs/start/a.html#below',
    '/docs/',
  ]);
});

test('code and links that leave the site are left out', () => {
  expect(mentionsIn('```js\nlist[0](../b.md)\n```\n[a](https://example.com/) [b](main.ts)')).toEqual({});
});
