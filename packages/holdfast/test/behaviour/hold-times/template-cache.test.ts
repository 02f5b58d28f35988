import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Templates } from '../../../src/hold-times/templates.ts';

test('the cached template of a similar name equals the computed one', () => {
  const character = fc.constantFrom(...'0149afxz:-_./');
  const property = fc.property(
    fc.array(character, { minLength: 1, size: 'medium' }),
    fc.nat(),
    character,
    (characters, at, replacement) => {
      const templates = new Templates();
      templates.of(characters.join(''));
      const similar = characters.with(at % characters.length, replacement).join('');
      expect(templates.of(similar)).toBe(new Templates().of(similar));
    },
  );
  fc.assert(property, { seed: 1, numRuns: 1_000 });
});

test('a custom template can tell digits apart', () => {
  const templates = new Templates((name) => name.slice(0, 2));
  expect(['v1:7', 'v2:7'].map((name) => templates.of(name))).toEqual(['v1', 'v2']);
});
