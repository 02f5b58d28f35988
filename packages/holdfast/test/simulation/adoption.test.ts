import { expect, it } from 'vitest';
import { Holdfast } from '../../src/index.ts';
import { seed } from '../behaviour/support/seed.ts';
import { Connection } from './connection.ts';
import { sleep } from './distant.ts';
import { play } from './seeded.ts';
import { ModelServer } from './server/model-server.ts';
import { EPOCH_MS } from './world.ts';

const TTL_MS = 30_000;

it('undoes an adoption whose reply is lost: the detached lease keeps its expiry, and can be adopted again', () =>
  play(seed, async ({ time, networkRandom: random }, owner) => {
    const server = new ModelServer(() => EPOCH_MS + time.now);
    const connection = new Connection({ time, server, random, log: () => {} }, owner, false);
    const holdfast = new Holdfast(connection, { prefix: false, ttlMs: TTL_MS, commandTimeoutMs: 1_000 });
    holdfast.on('warning', () => {});
    // This first adoption loads the script, since a lost NOSCRIPT would keep the second one from running.
    const lease = await holdfast.adopt((await holdfast.lock('job').acquire()).detach());
    const text = lease.detach();
    await sleep(500);

    connection.drop('replies', 2_000);
    const adopting = holdfast.adopt(text).catch((error: unknown) => error);
    await sleep(500);
    const adopted = { ...server.peek('job') };
    expect(adopted.value).toMatch(/^hf1-/);
    expect(adopted.value).not.toBe(lease.holderId);
    expect(await adopting).toMatchObject({ name: 'ConnectionError' });
    await sleep(5_000);

    expect(server.peek('job')).toEqual({ value: lease.holderId, endsMs: adopted.endsMs });
    expect(await (await holdfast.adopt(text)).release()).toBe('released');
    await holdfast.close();
  }));
