/** Very many leases of one process. */
import { expect, it } from 'vitest';
import { RenewalScheduler, type Renewing } from '../../src/session/renewal-scheduler.ts';

const LEASES = 10_000;

/** Simulates a server that replies to 100 renewals every `batchMs`. */
async function renewAll(batchMs: number, ttlMs: number) {
  let now = 0;
  let inFlight = 0;
  let most = 0;
  const warnings: number[] = [];
  const renewals = new RenewalScheduler({ now: () => now }, (tookMs) => warnings.push(tookMs));
  const renewed = new Set<Renewing>();
  const answers: (() => void)[] = [];
  for (let i = 0; i < LEASES; i++) {
    const one: Renewing = {
      registryIndex: -1,
      ttlMs,
      renewAt: 0,
      queued: () => void Object.assign(one, { renewAt: Infinity }),
      refresh: () => {
        most = Math.max(most, ++inFlight);
        renewed.add(one);
        return new Promise<void>((resolve) => answers.push(resolve));
      },
    };
    renewals.add(one);
  }
  renewals.renewDue(now);
  while (answers.length > 0) {
    now += batchMs;
    for (const answer of answers.splice(0, 100)) {
      inFlight--;
      answer();
    }
    await new Promise(setImmediate);
  }
  return { renewed: renewed.size, most, warnings };
}

it('renews each lease once, and bounds the renewals in flight', async () => {
  expect(await renewAll(1, 10_000)).toEqual({ renewed: LEASES, most: 2_000, warnings: [] });
});

it('warns if renewals take nearly a full ttl', async () => {
  const { renewed, warnings } = await renewAll(50, 10_000);
  expect(renewed).toBe(LEASES);
  expect(warnings[0]).toBeGreaterThan(3_333);
});
