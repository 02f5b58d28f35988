/** Retries the initial connection through restarts, failovers and DNS errors. */
import { setTimeout as sleep } from 'node:timers/promises';
import { shortly } from '../say/duration.ts';
import { Away } from './away.ts';

const PAUSE = { firstMs: 100, maxMs: 1_000 };

export interface Patience {
  /** How long to keep trying; 0 = try once. */
  readonly forMs: number;
  /** Called once, if the server stays unreachable for over a second. */
  readonly away?: (why: string) => void;
}

/** Shorter waits are not reported. */
const LONG_MS = 1_000;

/** Retries `connect` with backoff. Permanent errors, such as a wrong password or certificate, are not retried. */
export async function patiently<T>({ forMs, away }: Patience, connect: () => Promise<T>): Promise<T> {
  const startedAt = performance.now();
  let told = false;
  for (let pauseMs = PAUSE.firstMs; ; pauseMs = Math.min(pauseMs * 1.5, PAUSE.maxMs)) {
    try {
      return await connect();
    } catch (error) {
      const triedMs = performance.now() - startedAt;
      if (!(error instanceof Away) || forMs === 0) throw error;
      const leftMs = forMs - triedMs;
      if (leftMs <= 0) throw new Away(`${error.message}; gave up after ${shortly(triedMs)}`);
      if (!told && triedMs > LONG_MS) away?.(error.message);
      told ||= triedMs > LONG_MS;
      await sleep(Math.min(pauseMs, leftMs));
    }
  }
}
