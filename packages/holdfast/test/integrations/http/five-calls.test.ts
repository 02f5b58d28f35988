/** The route for five calls per account, with the options in docs/stack/http.md. */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import express from 'express';
import { expect, it } from 'vitest';
import { startProxy } from '../../../../testkit/src/index.ts';
import type { Holdfast } from '../../../src/index.ts';
import { locked } from '../../../src/integrations/express/index.ts';
import { stoppedClock } from '../../behaviour/support/controlled.ts';
import { open } from '../../behaviour/support/instance.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { ROOT } from '../support/project.ts';
import { listen } from './support/exchange.ts';

const redis = sharedServer();
const page = readFileSync(join(ROOT, 'docs/stack/http.md'), 'utf8');
const [, literal] = /# Five calls per account.*?const options = (\{.*?\});/s.exec(page) ?? [];
const options = new Function(`return ${literal}`)();

/** Resolves with a function that makes a call, and resolves with its status. */
async function replica(holdfast: Holdfast, work: () => void = () => {}): Promise<() => Promise<number>> {
  const route = locked(
    () => holdfast.semaphore('calls', options),
    (_, res) => res.json(work()),
    { onBusy: (_, res) => res.sendStatus(429) },
  );
  const url = await listen(createServer(express().post('/', route)));
  return async () => (await fetch(url, { method: 'POST' })).status;
}

it('serves a call that overtakes the release of an answered one, and refuses a sixth', async () => {
  await using link = await startProxy(redis);
  await using far = await open(link.port, { prefix: 'app' });
  await using near = await open(redis.port, { prefix: 'app' });
  const clock = stoppedClock();
  const calls = near.holdfast.semaphore('calls', { limit: 5 });
  await using _others = await calls.acquire(4);
  const [callFar, callNear] = [
    await replica(far.holdfast, () => link.silence('up')),
    await replica(near.holdfast),
  ];
  expect(await callFar()).toBe(200);

  /** Makes a call, and runs `then` once that waits. */
  async function callAndWait(then: () => void): Promise<number | undefined> {
    let status: number | undefined;
    const call = callNear().then((answer) => {
      status = answer;
    });
    while (status === undefined && (await calls.inspect()).queueLength === 0);
    then();
    await call;
    return status;
  }
  expect(await callAndWait(() => link.heal())).toBe(200);

  await using _fifth = await calls.acquire();
  expect(await callAndWait(() => clock.advance(1_000))).toBe(429);
});
