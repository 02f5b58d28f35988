import { expect } from 'vitest';
import type { RedisProcess } from '../src/redis-process.ts';

/** Brackets the server's TIME between two local readings, so a slow reply does not matter. */
export async function expectClockOffset(server: RedisProcess, offsetMs: number): Promise<void> {
  const shiftedSeconds = (): number => Math.floor((Date.now() + offsetMs) / 1_000);
  const before = shiftedSeconds();
  const [seconds] = (await server.command('TIME')) as string[];
  // The server may reply with a cached time from the end of the previous second.
  expect(Number(seconds)).toBeGreaterThanOrEqual(before - 1);
  expect(Number(seconds)).toBeLessThanOrEqual(shiftedSeconds());
}
