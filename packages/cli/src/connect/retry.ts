/** Retries the initial connection through restarts, failovers and DNS errors. */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatDuration } from '../format/duration.ts';
import type { Address } from './address.ts';
import { Unreachable } from './errors.ts';
import { DISCOVERY_MS, TIMEOUT_MS } from './timeout.ts';

const BACKOFF = { firstMs: 100, maxMs: 1_000 };

export interface RetryPolicy {
  /** How long to keep trying; 0 = try once. */
  readonly timeoutMs: number;
  /** Called once, if the server stays unreachable for over a second. */
  readonly onUnreachable?: (why: string) => void;
}

/** Shorter waits are not reported. */
const LONG_MS = 1_000;

/**
 * Retries `connect` with backoff. Permanent errors, such as a wrong password or certificate, are not retried.
 */
export async function withRetries<T>(
  { timeoutMs, onUnreachable }: RetryPolicy,
  connect: () => Promise<T>,
): Promise<T> {
  const startedAt = performance.now();
  let reported = false;
  for (let delayMs = BACKOFF.firstMs; ; delayMs = Math.min(delayMs * 1.5, BACKOFF.maxMs)) {
    try {
      return await connect();
    } catch (error) {
      const elapsedMs = performance.now() - startedAt;
      if (!(error instanceof Unreachable) || timeoutMs === 0) throw error;
      const leftMs = timeoutMs - elapsedMs;
      if (leftMs <= 0) throw new Unreachable(`${error.message}; gave up after ${formatDuration(elapsedMs)}`);
      if (!reported && elapsedMs > LONG_MS) onUnreachable?.(error.message);
      reported ||= elapsedMs > LONG_MS;
      await sleep(Math.min(delayMs, leftMs));
    }
  }
}

/**
 * Connects with a short timeout for each Sentinel or Cluster node, to get past a silent one. On a slow link
 * none of them meets that, so a second attempt has the full timeout, which its client keeps for reconnects.
 */
export async function withDiscovery<T>(
  addresses: readonly Address[],
  connect: (discoveryMs: number) => Promise<T>,
): Promise<T> {
  // A Cluster client learns of more nodes than its address lists.
  if (addresses.some(({ kind, hosts }) => kind === 'cluster' || hosts.length > 1)) {
    const startedAt = performance.now();
    try {
      return await connect(DISCOVERY_MS);
    } catch (error) {
      const failedFast = performance.now() - startedAt < DISCOVERY_MS / 2;
      if (!(error instanceof Unreachable) || failedFast) throw error;
    }
  }
  return await connect(TIMEOUT_MS);
}
