/** The documented default of `cooldownMs`, and how much of it a holder needs to stop. */
import type { Random } from './random.ts';

export const defaultCooldownMs = (ttlMs: number): number => Math.min(5_000, Math.floor(ttlMs / 2));

/** The rest of the cooldown covers late timers, and the way to the resource. */
const MAX_STOP_SHARE = 0.8;

/** For how long a holder keeps working after its signal has aborted. */
export const stopMsOf = (ttlMs: number, random: Random): number =>
  random.between(0, MAX_STOP_SHARE * defaultCooldownMs(ttlMs));
