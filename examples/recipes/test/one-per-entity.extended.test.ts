import { describe, expect, it } from 'vitest';
import { type Fleet, SHORT_TTL, startFleet } from './harness/fleet.ts';
import type { Replica } from './harness/replica.ts';
import { burst, trafficDuring } from './harness/traffic.ts';

const payment = (n: number, wallet = 7) => ({ id: `p${n}`, wallet, cents: 100 });
const balanceOf = async ({ server }: Fleet, wallet = 7) =>
  Number(await server.command('GET', `balance:${wallet}`));

/** A client that repeats its request on another replica until it succeeds. */
async function pay(fleet: Fleet, replica: Replica, n: number, wallet?: number): Promise<void> {
  let reply = await replica.call('deposit', payment(n, wallet), { ms: 2 });
  for (let retry = 0; reply.error && retry < 6; retry++)
    reply = await (fleet.replicas[retry % 3] ?? replica).call('deposit', payment(n, wallet));
  expect(reply).not.toHaveProperty('error');
}

describe.concurrent('one at a time per entity', () => {
  it('credits every payment once during a rolling restart', async () => {
    await using fleet = await startFleet('one-per-entity');
    const paid = await trafficDuring(
      fleet,
      (replica, n) => pay(fleet, replica, n),
      () => fleet.rollingRestart(),
    );
    expect(await balanceOf(fleet)).toBe(paid.length * 100);
  });

  it('credits 300 payments that all arrive at once, each of them three times', async () => {
    await using fleet = await startFleet('one-per-entity');
    await burst(fleet, 300, (replica, n) => pay(fleet, replica, Math.floor(n / 3), Math.floor(n / 90)));
    for (let wallet = 0; wallet < 10; wallet++) expect(await balanceOf(fleet, wallet)).toBe(3_000);
  });

  it('credits the payment of a killed replica when the client repeats it', async () => {
    await using fleet = await startFleet('one-per-entity', { options: SHORT_TTL });
    const [first, second, third] = fleet.replicas;
    void first.call('deposit', payment(1), { until: 'never' });
    await fleet.journal.started();
    await first.kill();
    await Promise.all([pay(fleet, second, 1), pay(fleet, third, 2)]);
    expect(await balanceOf(fleet)).toBe(200);
  });

  it('gets past a hung holder, and refuses its late write', async () => {
    await using fleet = await startFleet('one-per-entity');
    const [first, second] = fleet.replicas;
    const late = first.call('deposit', payment(1), { until: 'wake' });
    await fleet.journal.started();
    await pay(fleet, second, 2);
    await pay(fleet, second, 3);
    first.open('wake');
    expect(await late).toMatchObject({ error: { code: 'HOLDFAST_LEASE_LOST' } });
    expect(await balanceOf(fleet)).toBe(200);
  });

  it.for(['READONLY', 'OOM'] as const)(
    'credits once if %s begins between the read and the write',
    async (fault) => {
      await using fleet = await startFleet('one-per-entity');
      const [first, second] = fleet.replicas;
      const interrupted = first.call('deposit', payment(1), { until: 'write' });
      await fleet.journal.started();
      const heal = await fleet.fault(fault);
      first.open('write');
      const { error } = await interrupted;
      await heal();
      expect(await balanceOf(fleet)).toBe(error ? 0 : 100);
      await pay(fleet, second, 1);
      expect(await balanceOf(fleet)).toBe(100);
    },
  );
});
