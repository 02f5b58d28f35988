import { once } from 'node:events';
import { createRequire } from 'node:module';
import { describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { type Fleet, startFleet } from './harness/fleet.ts';
import type { Replica } from './harness/replica.ts';

const NIGHTLY = { tags: ['extended', 'nightly'] };
/** No seat expires during a test, so each has to be released. */
const start = (PING_MS = 600_000) =>
  startFleet('websocket-seat', {
    onDemand: 'ws',
    options: { ttlMs: 600_000 },
    constants: { 'on-demand/websocket-seat': { PING_MS, CLOSE_MS: 3_000 } },
  });

async function dial(fleet: Fleet, replica: Replica, user: string) {
  const { WebSocket } = createRequire(`${fleet.folder}/`)('ws');
  const ws = new WebSocket(`ws://127.0.0.1:${(await replica.call('port')).value}/${user}`);
  onTestFinished(() => ws.terminate());
  return ws.on('error', () => {});
}

async function connect(fleet: Fleet, replica: Replica, user = 'ann') {
  const ws = await dial(fleet, replica, user);
  await once(ws, 'open');
  return ws;
}

describe('a seat for each WebSocket', { timeout: 360_000 }, () => {
  it('lets a user at the limit reconnect, and frees all seats in a deployment', async () => {
    await using fleet = await start();
    const [old, other] = fleet.replicas;
    const [leaving, silent] = [await connect(fleet, other), await connect(fleet, old)];
    const reconnect = connect(fleet, old);
    await fleet.queued('seats:ann', 1, 'waiters');
    leaving.close();
    const others = Array.from({ length: 15 }, (_, n) => connect(fleet, old, `user${n}`));
    const codes = (await Promise.all([reconnect, ...others])).map(async (ws) => (await once(ws, 'close'))[0]);
    silent.pause(); // it never confirms the close
    const waiting = connect(fleet, old).catch(String);
    await fleet.queued('seats:ann', 1, 'waiters');

    await old.terminate();
    expect(await waiting).toContain('503');
    expect(await Promise.all(codes)).toEqual(Array(16).fill(1001));
    expect({ ...(await old.exited), stderr: old.worker.stderr }).toEqual({
      code: 0,
      signal: null,
      stderr: '',
    });
    expect(fleet.journal.runs().filter(({ replica }) => replica === old.name)).toHaveLength(17);
    await Promise.all([connect(fleet, other), connect(fleet, other)]);
  });

  it(
    'keeps no seat for a client that left while it waited, and survives a failed login',
    NIGHTLY,
    async () => {
      await using fleet = await start();
      const [replica] = fleet.replicas;
      await expect(connect(fleet, replica, 'stranger')).rejects.toThrow('socket hang up');
      const [first] = [await connect(fleet, replica), await connect(fleet, replica)];
      const impatient = await dial(fleet, replica, 'ann');
      await fleet.queued('seats:ann', 1, 'waiters');
      impatient.terminate();
      first.close();
      await connect(fleet, replica);
    },
  );

  it('frees the seat of a peer that has vanished, and keeps that of an idle one', NIGHTLY, async () => {
    await using fleet = await start(5_000);
    const [first, second] = fleet.replicas;
    const idle = await connect(fleet, first);
    (await connect(fleet, first)).pause();
    await connect(fleet, second);
    await once(idle, 'ping');
    expect(idle.readyState).toBe(idle.OPEN);
  });

  it('logs the errors of the login and the handler, and frees the seat', async () => {
    await using fleet = await start();
    const [replica] = fleet.replicas;
    for (const user of ['stranger', 'buggy', 'buggy', 'buggy']) await dial(fleet, replica, user);
    const logged = () => replica.worker.stderr.match(/^\w*Error: .*/gm) ?? [];
    await eventually(() => logged().length === 4);
    expect(new Set(logged())).toEqual(new Set(['Error: not logged in', 'TypeError: a bug in the handler']));
  });
});
