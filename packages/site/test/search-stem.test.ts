import { expect, test } from 'vitest';
import { stem } from '../tools/search-stem.ts';

test.each([
  'expire expires expired expiring Expired',
  'run runs running',
  'retry retries retried retrying',
  'call calls called calling',
  'process processes processing',
])('"%s" are one term', (forms) => {
  expect(new Set(forms.split(' ').map((word) => stem(word))).size).toBe(1);
});

test('each word of a longer term loses its ending', () => {
  expect(stem('&locks expired')).toBe(stem('&lock expires'));
});

test.each(['ping', 'string', 'red', '#MOVED', '#LOADING', 'HOLDFAST_CLOSED'])(
  '%s keeps its ending',
  (word) => {
    expect(stem(word)).toBe(word.toLowerCase());
  },
);
