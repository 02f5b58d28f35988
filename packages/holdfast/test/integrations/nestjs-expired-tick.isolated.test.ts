import { expect, test, vi } from 'vitest';
import { HOLDFAST } from '../../src/integrations/nestjs/applications.ts';
import { OncePerTick } from '../../src/integrations/nestjs/index.ts';
import { controlled, serversForFile, stoppedClock, TTL } from '../behaviour/support/controlled.ts';

const server = serversForFile(1);

test('a tick whose own lease expires rejects or tries again, and is never skipped', async () => {
  const clock = stoppedClock();
  const { holdfast, idle } = await controlled(server());
  const descriptor = { value: async () => 'ran' };
  OncePerTick('report', { minHoldMs: 50 * TTL })({ report() {} }, 'report', descriptor);
  const tick = () => descriptor.value.call({ [HOLDFAST]: holdfast });
  const block = () => clock.block(TTL);
  const onAcquired = vi.fn(block);
  holdfast.on('acquired', onAcquired);
  await expect(tick()).rejects.toThrow('it was granted, but');

  await idle();
  onAcquired.mockImplementation(() => {}).mockImplementationOnce(block);
  expect(await tick()).toBe('ran');
});
