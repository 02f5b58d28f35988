/** When flow control pings a server, and what it concludes from the replies. */
import { describe, expect, it } from 'vitest';
import { type Command, Holdfast } from '../../src/index.ts';
import { nextEventLoopTurn } from '../../src/util/real-timers.ts';
import { Congestion, outcomeOf } from './congestion.ts';
import { sleep } from './distant.ts';
import {
  commandsFor,
  distinct,
  fallBehind,
  inStall,
  intercepted,
  locks,
  nothing,
  warningsOf,
} from './flow.ts';
import { isPing } from './limited-server.ts';

const pings = ({ sent }: Congestion) => sent.filter(isPing).length;
const never = () => new Promise(nothing);

async function gatesCallers(holdfast: Holdfast, world: Congestion): Promise<boolean> {
  void outcomeOf(holdfast.lock('gated').use(nothing));
  await sleep(1);
  return commandsFor(world, 'gated').length === 0;
}

describe('a stall', () => {
  it('costs no ping if there are only a few calls', () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      world.stall(5_000);
      for (let i = 0; i < 4; i++, await sleep(1_000)) world.burst(1, locks(holdfast));
      expect(pings(world)).toBe(0);
    }));

  it('costs no more pings for more calls, and none once its callers have left', () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      world.stall(30_000);
      await world.offer(100, 2_000, locks(holdfast, { waitMs: 1_000 }));
      expect(pings(world)).toBeLessThanOrEqual(2 * 2);
      await sleep(5_000);
      world.sent.length = 0;
      await sleep(10_000);
      expect(pings(world)).toBe(0);
    }));

  it('is noticed by an instance that has never had a reply', () =>
    Congestion.play(async (world) => {
      world.stall(6_000);
      await using holdfast = new Holdfast(world.clients(), { prefix: false });
      await world.offer(20, 5_000, locks(holdfast));
      expect(await gatesCallers(holdfast, world)).toBe(true);
    }));

  it('is noticed during a burst, without a further call', () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      world.stall(8_000);
      await Promise.all(world.burst(520, locks(holdfast)));
      expect(warningsOf(world, 'HOLDFAST_SERVER_BEHIND')).toHaveLength(1);
    }));
});

describe('a server that replies', () => {
  it('is not behind because it is distant', () =>
    Congestion.play(async (world) => {
      world.roundTripMs = 1_000;
      const holdfast = await world.open();
      let waits = 0;
      holdfast.on('waited', () => waits++);
      await Promise.all(await world.offer(20, 4_000, locks(holdfast)));
      expect(waits).toBe(0);
    }));

  it('lets no release time out when unanswered calls pile up slowly', { tags: ['extended'] }, () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      await world.limitTo(50, locks(holdfast));
      let slowestMs = 0;
      await world.offer(53, 90_000, async (name) => {
        const lease = await holdfast.lock(name).acquire();
        const releasedAt = performance.now();
        await lease.release();
        slowestMs = Math.max(slowestMs, performance.now() - releasedAt);
      });
      expect(slowestMs).toBeLessThan(3_000);
    }),
  );

  it('is spared the rest of a burst that arrives over some time', () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      await world.limitTo(100, locks(holdfast));
      // The count restarts when its first call is answered, so it can take twice 500 calls.
      for (let i = 0; i < 55; i++, await sleep(10)) world.burst(20, locks(holdfast));
      expect(await gatesCallers(holdfast, world)).toBe(true);
    }));

  it('gets a burst at once if it has coped with one before', () =>
    Congestion.play(async (world) => {
      const job = locks(await world.open());
      await Promise.all(world.burst(520, job));
      expect(pings(world)).toBe(1);
      await Promise.all(world.burst(520, job));
      expect(pings(world)).toBe(1);
    }));
});

describe('a group', () => {
  it('may exceed 2,000 callers if they have all called before the first reply', { tags: ['extended'] }, () =>
    Congestion.play(async (world) => {
      world.roundTripMs = 300;
      await using holdfast = new Holdfast(world.clients(), { prefix: false });
      const startedAt: number[] = [];
      const work = () => startedAt.push(performance.now());
      await Promise.all(world.burst(6_000, (name) => holdfast.lock(name).use(work)));
      const inOneGroup = (at: number) => startedAt.filter((other) => Math.abs(other - at) < 150).length;
      expect(inOneGroup(startedAt.at(-1) as number)).toBeGreaterThan(2_000);
    }),
  );

  it('takes no extra callers after a stall, which says nothing about the distance', () =>
    Congestion.play(async (world) => {
      world.roundTripMs = 20;
      const holdfast = await world.open();
      await world.limitTo(50, locks(holdfast));
      await fallBehind(world, locks(holdfast, { waitMs: 100 }), 1_000);
      const sentNames = () =>
        new Set(world.sent.flatMap(({ keys }) => keys).filter((key) => key.startsWith('gated')));
      const first = holdfast.lock('first').use(sentNames);
      world.burst(150, (name) => holdfast.lock(`gated ${name}`).use(nothing, { waitMs: 4_000 }));
      expect((await first).size).toBeLessThan(100);
    }));

  it('takes no extra callers if a distant server is saturated', { tags: ['extended'] }, () =>
    Congestion.play(async (world) => {
      world.roundTripMs = 300;
      const job = locks(await world.open(), { waitMs: 4_000 });
      await world.limitTo(30, job);
      await world.offer(60, 40_000, job);
      expect(world.finishedRate(20_000)).toBeGreaterThan(30 / 2);
    }),
  );

  it.for([
    ['before the first group', false],
    ['during a group', true],
  ] as const)('passes nobody over because of a stall %s', ([, stallsAgain]) =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      await world.limitTo(50, locks(holdfast));
      await fallBehind(world, locks(holdfast, { waitMs: 100 }), 1_500);
      const first = holdfast.lock('first').use(() => stallsAgain && world.stall(3_500), { waitMs: 3_500 });
      const calls = world.burst(200, (_, i) => holdfast.lock(`${i}`).use(nothing, { waitMs: 60_000 }));
      expect(await distinct([outcomeOf(first), ...calls])).toEqual(['done']);
      // The requests that time out in the stall are repeated, so only the order of first requests is certain.
      const order = [...new Set(world.sent.flatMap((one) => (isPing(one) ? [] : one.keys)))]
        .map(Number)
        .filter(Boolean);
      expect(order).toHaveLength(200);
      expect(order).toEqual(order.toSorted((a, b) => a - b));
    }),
  );

  it('is not sized by repeated pings, which have no calls between them', () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      world.rejection = new Error('The client is offline');
      await world.offer(30, 3_000, locks(holdfast, { waitMs: 100 }));
      await sleep(100);
      const calls = world.burst(60, locks(holdfast));
      world.rejection = undefined;
      world.sent.length = 0;
      await Promise.all(calls);
      expect(world.sent.findLastIndex(isPing)).toBeGreaterThan(world.sent.findIndex((one) => !isPing(one)));
    }));

  it('lies between two pings, even if its callers first yield to other waiters', () =>
    Congestion.play(async (world) => {
      const sentAt = new Map<Command | undefined, number>();
      const client = intercepted(world.clients()[0], (command, send) => {
        sentAt.set(command, performance.now());
        return send();
      });
      const holdfast = await world.open({}, [client]);
      const busy = holdfast.lock('busy');
      await busy.acquire();
      void outcomeOf(busy.acquire());
      await sleep(100);
      await fallBehind(world, locks(holdfast, { waitMs: 100 }), 1_000);
      await Promise.all(
        world.burst(300, () => busy.acquire({ ttlMs: 12_345, cooldownMs: 0, waitMs: 2_000 })),
      );
      const first = world.sent.find(({ tail }) => tail?.includes('12345'));
      const group = world.sent.filter((command) => sentAt.get(command) === sentAt.get(first));
      expect(group.map((command) => (isPing(command) ? 'ping' : 'call')).join()).toMatch(
        /ping(,call)+,ping$/,
      );
    }));

  it('does not shrink because its own job has blocked the event loop', async () => {
    const counts: number[] = [];
    for (const blockMs of [0, 2_000])
      await Congestion.play(async (world) => {
        const holdfast = await world.open();
        await world.limitTo(5_000, locks(holdfast));
        await fallBehind(world, locks(holdfast, { waitMs: 100 }), 4_000);
        const blocking = holdfast.lock('first').use(() => {
          world.sent.length = 0;
          world.block(blockMs);
        });
        await Promise.all([blocking, ...world.burst(400, locks(holdfast))]);
        counts.push(pings(world));
      });
    expect(counts).toEqual([0, 0]);
  });
});

describe('gated callers go on', () => {
  // A fast server could otherwise keep the process reading replies, group after group, while no timer runs.
  it('in a later turn of the event loop than the reply to the group before them', () =>
    Congestion.play(async (world) => {
      let isReadingPing = false;
      let groups = 0;
      const sentMeanwhile: Command[] = [];
      const client = intercepted(world.clients()[0], async (command, send) => {
        if (isReadingPing) sentMeanwhile.push(command);
        const endsGroup = isPing(command) && commandsFor(world, 'gated').length > 0;
        const reply = await send();
        if (endsGroup) {
          groups++;
          isReadingPing = true;
          void nextEventLoopTurn().then(() => (isReadingPing = false));
        }
        return reply;
      });
      const holdfast = await world.open({}, [client]);
      await fallBehind(world, locks(holdfast), 500);
      const calls = world.burst(300, (name) => holdfast.lock(`gated ${name}`).acquire());
      expect(await distinct(calls)).toEqual(['done']);
      expect(groups).toBeGreaterThan(0);
      expect(sentMeanwhile.flatMap(({ keys }) => keys).filter((key) => key.startsWith('gated'))).toEqual([]);
    }));

  const FAULTS = {
    'has lost its pings': { fail: never, withinMs: 1_050 },
    'has timed out by itself': {
      fail: () => sleep(250).then(() => Promise.reject(new Error('timed out'))),
      withinMs: 550,
    },
  };

  it.for(Object.entries(FAULTS))('soon after a client that %s is back', async ([, { fail, withinMs }]) => {
    for (const outageMs of [2_000, 2_400, 2_800])
      await Congestion.play(async (world) => {
        let isDown = false;
        const client = intercepted(world.clients()[0], (_, send) => (isDown ? fail() : send()));
        const holdfast = await world.open({}, [client]);
        isDown = true;
        await world.offer(30, outageMs, locks(holdfast));
        isDown = false;
        expect(await outcomeOf(holdfast.lock('gated').use(nothing, { waitMs: withinMs }))).toBe('done');
      });
  });

  it("if a proxy has lost the shard of an earlier caller's name", () =>
    Congestion.play(async (world) => {
      const client = intercepted(world.clients()[0], (command, send) =>
        isPing(command) && command.keys[0] !== 'alive' ? never() : send(),
      );
      const holdfast = await world.open({}, [client]);
      await fallBehind(world, locks(holdfast), 0);
      expect(await outcomeOf(holdfast.lock('alive').use(nothing))).toBe('done');
    }));

  it.for([
    "NOPERM this user has no permissions to run the 'eval' command",
    'Too many Cluster redirections. Last error: ReplyError: ASK 3300 127.0.0.1:7001',
  ])('if a ping is refused with "%s"', (message) =>
    Congestion.play(async (world) => {
      const client = intercepted(world.clients()[0], (command, send) =>
        isPing(command) ? send().then(() => Promise.reject(new Error(message))) : send(),
      );
      const holdfast = await world.open({}, [client]);
      await fallBehind(world, locks(holdfast), 500);
      expect(await outcomeOf(holdfast.lock('gated').use(nothing))).toBe('done');
    }),
  );
});

describe('a gated caller that gives up is told', () => {
  it.for([
    { reason: 'WRONGPASS invalid username-password pair', isDisconnected: true, refuses: isPing },
    {
      reason: "READONLY You can't write against a read only replica.",
      isDisconnected: false,
      refuses: () => true,
    },
  ])('of $reason before the silence', ({ reason, isDisconnected, refuses }) =>
    Congestion.play(async (world) => {
      const pending: (() => void)[] = [];
      let isDown = false;
      const client = intercepted(world.clients()[0], (command, send) =>
        isDown
          ? new Promise((_, reject) => refuses(command) && pending.push(() => reject(new Error(reason))))
          : send(),
      );
      Object.assign(client, { isDisconnected: () => isDown && isDisconnected });
      const holdfast = await world.open({}, [client]);
      isDown = true;
      await fallBehind(world, locks(holdfast), 0);
      const call = holdfast.lock('gated').acquire({ waitMs: 500 });
      await sleep(10);
      pending[0]?.();
      await expect(call).rejects.toMatchObject({ cause: { message: reason } });
      expect(commandsFor(world, 'gated')).toEqual([]);
    }),
  );

  it('of a failed TLS handshake', () =>
    Congestion.play(async (world) => {
      const clients = world.clients();
      const holdfast = await world.open({}, clients);
      await fallBehind(world, locks(holdfast), 2_000);
      Object.assign(clients[0] as object, { tlsError: () => new Error('certificate has expired') });
      await expect(holdfast.lock('gated').acquire({ waitMs: 500 })).rejects.toThrow(
        'certificate has expired',
      );
    }));
});

describe('in a quorum', () => {
  it('pings do not pile up for a node that is down', () =>
    Congestion.play(async (world) => {
      const [first, ...others] = world.clients();
      let missed = 0;
      const down = intercepted(first, (command, send) => {
        if (isPing(command)) missed++;
        return send();
      });
      world.roundTripMs = 800;
      const job = locks(await world.open({}, [down, ...others]));
      world.servers[0]?.stall(60_000);
      await world.offer(5, 10_000, job);
      missed = 0;
      world.sent.length = 0;
      await world.offer(5, 20_000, job);
      expect(missed).toBeLessThan(pings(world) / 6);
    }, 3));

  it('gated callers go on as soon as a majority is back', () =>
    inStall(
      20_000,
      async (holdfast) => {
        expect(await outcomeOf(holdfast.lock('gated').use(nothing, { waitMs: 20_020 }))).toBe('done');
      },
      3,
    ));
});
