/** A `DeadlockError` advises only options that the rejected call accepts. */
import { expect, test } from 'vitest';
import { Holdfast } from '../../../src/index.ts';

const ignore = () => {};

test('a recursive singleFlight() is not told to set reentrant', async () => {
  await using holdfast = Holdfast.inMemory();
  const text = await holdfast.singleFlight('a', () => holdfast.singleFlight('a', ignore).catch(String));
  expect(text).toMatch(/^DeadlockError.*a name of its own.*within: \[\]/);
  expect(text).not.toContain('reentrant');
});

test('upgrade() is not told to pass within', async () => {
  await using holdfast = Holdfast.inMemory();
  const { read, upgradeable } = holdfast.readWrite('a');
  const text = await upgradeable.use((lease) =>
    read.use(() => lease.upgrade({ waitMs: 2_000 }).catch(String)),
  );
  expect(text).toMatch(/^DeadlockError/);
  expect(text).not.toContain('within');
});

test('lead() is told of neither option', async () => {
  await using holdfast = Holdfast.inMemory();
  const stop = new AbortController();
  holdfast.on('warning', ({ message }) => stop.abort(message));
  await holdfast.lock('a').use(() => holdfast.lead('a', ignore, { signal: stop.signal }));
  expect(stop.signal.reason).toContain('DeadlockError');
  expect(stop.signal.reason).not.toMatch(/within|reentrant/);
});
