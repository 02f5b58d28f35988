import os from 'node:os';
import { expect, test, vi } from 'vitest';
import { Events } from '../../../src/events.ts';
import { Holdfast } from '../../../src/index.ts';

test('a lock works without permission to read the host name', async () => {
  using _denied = vi.spyOn(os, 'hostname').mockImplementation(() => {
    throw new Error('permission denied');
  });
  await using holdfast = Holdfast.inMemory({ label: 'worker' });
  const { holder } = await holdfast.lock('a').use(() => holdfast.inspect('a'));
  expect(holder).toMatchObject({ host: undefined, pid: process.pid, label: 'worker' });
});

test('each code is one process warning, even after many warnings', () => {
  using emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const events = new Events();
  for (const code of ['A', 'B']) for (let i = 0; i < 10_001; i++) events.warn(code, 'message', String(i));
  expect(emitWarning).toHaveBeenCalledTimes(2);
});
