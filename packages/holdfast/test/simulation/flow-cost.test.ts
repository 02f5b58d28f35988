/** What flow control costs a program whose server would have coped without it. */
import { describe, expect, it, vi } from 'vitest';
import { Gates } from '../../src/acquire/flow/gates.ts';
import type { Holdfast } from '../../src/index.ts';
import { Congestion, outcomeOf } from './congestion.ts';
import { sleep } from './distant.ts';
import { abortsAfter, distinct, locks, nothing } from './flow.ts';

type Call = (holdfast: Holdfast, name: string) => Promise<unknown>;

const ROUND_TRIP_MS = 300;
const api = (holdfast: Holdfast) => holdfast.semaphore('api', { limit: 1_000 });
/** Each has less than a round trip to spare. */
const HURRIED: Record<string, Call> = {
  'a short wait': (holdfast, name) => holdfast.lock(name).use(nothing, { waitMs: 400 }),
  'a short signal': (holdfast, name) => holdfast.lock(name).use(nothing, { signal: abortsAfter(400) }),
  'a flight': (holdfast, name) => holdfast.singleFlight(name, nothing, { waitMs: 1_000 }),
  'a mixed set': (holdfast, name) => holdfast.all([name, api(holdfast)]).use(nothing, { waitMs: 700 }),
  'a try of a mixed set': (holdfast, name) =>
    holdfast.all([name, `${name}:b`, api(holdfast)]).tryUse(nothing, { signal: abortsAfter(700) }),
  'a nested call': (holdfast, name) =>
    holdfast
      .lock(name, { maxHoldMs: 1_000, waitMs: 400 })
      .use((within) => holdfast.lock(`${name}:b`).use(nothing, { within })),
};

/**
 * The outcomes of a call every 50 ms around the end of a stall, which has gated several groups of callers.
 */
async function outcomesOf(call: Call, longerByMs = 0): Promise<string[]> {
  const outcomes: Promise<string>[] = [];
  await Congestion.play(async (world) => {
    world.roundTripMs = ROUND_TRIP_MS;
    const holdfast = await world.open();
    await holdfast.singleFlight('warm', () => holdfast.all(['a', 'b', api(holdfast)]).tryUse(nothing));
    world.stall(12_000 + longerByMs);
    const patient = locks(holdfast, { waitMs: 30_000 });
    void world.offer(10, 4_000, patient);
    await sleep(11_020);
    const others = world.burst(900, patient);
    for (let i = 0; i < 50; i++, await sleep(50)) outcomes.push(outcomeOf(call(holdfast, `call:${i}`)));
    await Promise.all([...outcomes, ...others]);
  });
  return await Promise.all(outcomes);
}

describe('on a distant server with capacity to spare', () => {
  it.for(Object.entries(HURRIED))(
    '%s fails only if a stall of one more round trip would fail it',
    async ([, call]) => {
      const gated = await outcomesOf(call);
      const noGates = vi.spyOn(Gates.prototype, 'of').mockReturnValue(undefined);
      const ungated = await outcomesOf(call, ROUND_TRIP_MS).finally(() => noGates.mockRestore());
      expect(new Set(gated.filter((_, i) => ungated[i] === 'done'))).toEqual(new Set(['done']));
      // These are called after the first reply has arrived.
      expect(new Set(gated.slice(23))).toEqual(new Set(['done']));
    },
  );

  it('the first reply admits the gated callers, even if its ping has just timed out', async () => {
    for (let stallMs = 3_000; stallMs < 9_000; stallMs += 130)
      await Congestion.play(async (world) => {
        world.roundTripMs = ROUND_TRIP_MS;
        const holdfast = await world.open();
        world.stall(stallMs);
        void world.offer(10, 3_000, locks(holdfast));
        await sleep(stallMs);
        const call = holdfast.lock('gated').use(nothing, { waitMs: 1.6 * ROUND_TRIP_MS });
        expect(await outcomeOf(call), `a stall of ${stallMs} ms`).toBe('done');
      });
  });

  it.for([{ maxHoldMs: 1_000 }, { ttlMs: 1_000, renew: false }])(
    'a call under a lease with %j does not wait behind a burst',
    (options) =>
      Congestion.play(async (world) => {
        world.roundTripMs = ROUND_TRIP_MS;
        const holdfast = await world.open();
        const call = outcomeOf(
          holdfast.lock('outer', options).use(async (outer) => {
            await sleep(10);
            await holdfast.lock('inner').use(nothing, { within: outer });
          }),
        );
        await sleep(ROUND_TRIP_MS + 5);
        expect(await distinct([call, ...world.burst(700, locks(holdfast, { within: [] }))])).toEqual([
          'done',
        ]);
      }),
  );
});
