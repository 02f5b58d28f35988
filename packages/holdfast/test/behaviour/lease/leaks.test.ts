/** A lease that is renewed although the program cannot reach it any more. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { abortedAt, nextEvent, recorded } from '../support/events.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

const OFTEN = { ttlMs: 600_000, renewEveryMs: 5 };

async function renewalsWithGc(holdfast: Holdfast): Promise<void> {
  for (let i = 0; i < 3; i++) {
    await nextEvent(holdfast, 'renewed');
    await new Promise(setImmediate);
    collectGarbage();
  }
}

it('each leaked lease is reported once, and stays held', async () => {
  await using holdfast = Holdfast.inMemory(OFTEN);
  const warnings = recorded(holdfast, 'warning');
  const nested = holdfast.lock('nested', { reentrant: true });
  void holdfast.lock('lock').acquire();
  void holdfast.semaphore('permit', { limit: 2 }).tryAcquire();
  void holdfast.readWrite('reader').read.acquire();
  void holdfast.all(['set']).acquire();
  void holdfast
    .all(['watched'])
    .acquire()
    .then(({ signal }) => signal.addEventListener('abort', () => {}));
  void holdfast.lock('hung').use(() => new Promise(() => {}));
  await nested.use(async () => void (await nested.acquire()));
  await eventually(async () => {
    await renewalsWithGc(holdfast);
    return warnings.length >= 7;
  });
  await renewalsWithGc(holdfast);
  const names = warnings.map(({ message }) => /"(\w+)"/.exec(message)?.[1]).sort();
  expect(names).toEqual(['hung', 'lock', 'nested', 'permit', 'reader', 'set', 'watched']);
  expect(warnings[0]).toEqual({
    code: 'HOLDFAST_LEASE_LEAKED',
    message: expect.stringMatching(/use\(\).*maxHoldMs/),
  });
  expect(await holdfast.lock('lock').tryAcquire()).toBeUndefined();
});

it('a lease that can still be released is not reported', async () => {
  await using holdfast = Holdfast.inMemory(OFTEN);
  const warnings = recorded(holdfast, 'warning');
  const nested = holdfast.lock('nested', { reentrant: true });
  const stop = new AbortController();
  const kept = await holdfast.lock('kept').acquire();
  const inner = await nested.use(() => renewalsWithGc(holdfast).then(() => nested.acquire()));
  const running = [
    holdfast.lock('working').use(() => abortedAt(stop.signal)),
    holdfast.lead('leader', ({ signal }) => abortedAt(signal), { signal: stop.signal }),
  ];
  await renewalsWithGc(holdfast);
  stop.abort();
  await Promise.all([...running, kept.release(), inner.release()]);
  expect(warnings).toEqual([]);
});
