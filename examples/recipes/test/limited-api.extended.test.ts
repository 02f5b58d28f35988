import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { type Fleet, SHORT_TTL, startFleet } from './harness/fleet.ts';
import { burst, tally } from './harness/traffic.ts';
import { nowMs, startApi } from './support/limited-api.ts';

const NIGHTLY = { tags: ['extended', 'nightly'], timeout: 180_000 };
const pauseLeft = async (fleet: Fleet) => Number(await fleet.server.command('PTTL', 'api:ann:pause'));

async function requests(fleet: Fleet, url: string, each: number, account = 'ann') {
  const replies = await burst(fleet, each, (replica) => replica.call('request', url, account));
  return tally(replies.map(({ value, error }) => value ?? error?.name));
}

/** The first five calls get a 429. Of the others, every sixth takes longer than a window for its body. */
async function expectLimitsAroundPause(fleet: Fleet, windowMs: number, pauseSeconds: number) {
  const api = await startApi(windowMs, ({ response }, n) => {
    if (n <= 5) return;
    response.write('o');
    setTimeout(() => response.end('k'), n % 6 === 0 ? 3 * windowMs : 0);
  });
  const ann = requests(fleet, api.url, 12);
  await eventually(() => api.calls.length >= 5);
  expect(await requests(fleet, api.url, 1, 'bob')).toEqual({ '200 ok': 3 });
  const refusedMs = nowMs();
  for (const { response } of api.calls.slice(0, 5))
    response.writeHead(429, { 'Retry-After': pauseSeconds }).end();

  expect(await ann).toEqual({ '200 ok': 36 });
  const later = api.calls.slice(8).map(({ sentMs }) => sentMs - refusedMs);
  expect(later).toHaveLength(36);
  expect(Math.min(...later)).toBeGreaterThan(pauseSeconds * 1_000 - 2);
  expect(fleet.journal.events('lost')).toEqual([]);
}

describe('calling a limited API', () => {
  it('keeps both limits of each account, and pauses all replicas after a 429', async () => {
    await using fleet = await startFleet('limited-api', {
      constants: { 'limited-api': { WINDOW_MS: 330, TIMEOUT_MS: 600_000 } },
    });
    await expectLimitsAroundPause(fleet, 300, 2);
  });

  it('does so with a pause of over a minute', NIGHTLY, async () => {
    await using fleet = await startFleet('limited-api');
    await expectLimitsAroundPause(fleet, 1_000, 65);
  });

  it('reads a date, never shortens a pause, and shuts down during one', NIGHTLY, async () => {
    await using fleet = await startFleet('limited-api');
    const api = await startApi(1_000, () => {});
    const replies = requests(fleet, api.url, 1);
    await eventually(() => api.calls.length === 3);
    const values = [new Date(Date.now() + 900_000).toUTCString(), '1', 'soon'];
    for (const [i, { response }] of api.calls.entries()) {
      response.writeHead(429, { 'Retry-After': values[i] }).end();
      await eventually(async () => (await pauseLeft(fleet)) > 0);
    }
    await fleet.rollingRestart();
    expect(await replies).not.toHaveProperty('Exited');
    expect(await pauseLeft(fleet)).toBeGreaterThan(600_000);
    expect(api.calls).toHaveLength(3);
  });

  it('returns the last 429, and does not repeat a request that failed', NIGHTLY, async () => {
    await using fleet = await startFleet('limited-api');
    const refusing = await startApi(1_000, ({ response }) => response.writeHead(429).end('no'));
    const broken = await startApi(1_000, ({ response }) => response.destroy());
    expect(await requests(fleet, refusing.url, 1)).toEqual({ '429 no': 3 });
    expect(await requests(fleet, broken.url, 1)).toEqual({ TypeError: 3 });
    expect([refusing.calls.length, broken.calls.length]).toEqual([15, 3]);
  });

  it('sends each request once although an outage ends the permits', NIGHTLY, async () => {
    await using fleet = await startFleet('limited-api', { options: SHORT_TTL });
    const api = await startApi(1_000, ({ response }, n) => n === 1 || response.end('ok'));
    const replies = requests(fleet, api.url, 10);
    await eventually(() => api.calls.length >= 10);
    const heal = await fleet.fault('an outage');
    await eventually(() => fleet.journal.events('lost').length > 0);
    api.calls[0]?.response.end('ok');
    await heal();
    expect(await replies).toEqual({ '200 ok': 30 });
    expect(api.calls).toHaveLength(30);
  });

  it('makes five calls a minute', NIGHTLY, async () => {
    await using fleet = await startFleet('limited-api', {
      constants: { 'limited-api': { PER_WINDOW: 5, WINDOW_MS: 66_000 } },
    });
    const api = await startApi(60_000, ({ response }) => response.end('ok'), { atOnce: 5, perWindow: 5 });
    expect(await requests(fleet, api.url, 3)).toEqual({ '200 ok': 9 });
    expect(fleet.journal.events('lost')).toEqual([]);
  });

  it('follows lower limits for an account that is in use', async () => {
    await using fleet = await startFleet('limited-api', { constants: { 'limited-api': { WINDOW_MS: 330 } } });
    await requests(fleet, 'data:,ok', 1);
    await fleet.deploy({ 'limited-api': { AT_ONCE: 2, PER_WINDOW: 3 } });
    const api = await startApi(300, ({ response }) => setTimeout(() => response.end('ok'), 30), {
      atOnce: 2,
      perWindow: 3,
    });
    expect(await requests(fleet, api.url, 4)).toEqual({ '200 ok': 12 });
  });

  it('frees the permit of a reply that hangs, and obeys another MAX_TRIES', async () => {
    const constants = { 'limited-api': { AT_ONCE: 1, TIMEOUT_MS: 5_000, MAX_TRIES: 1 } };
    await using fleet = await startFleet('limited-api', { constants });
    const api = await startApi(1_000, ({ response }, n) => n === 1 || response.writeHead(429).end('no'));
    expect(await requests(fleet, api.url, 1)).toEqual({ TimeoutError: 1, '429 no': 2 });
    expect(api.calls).toHaveLength(3);
  });
});
