/** A single flight is handed the lock while one of its polls is in flight. */
import { expect, test } from 'vitest';
import type { Command } from '../../src/index.ts';
import { scripts } from '../../src/lua/generated-all.ts';
import { withResolvers } from '../../src/util/resolvers.ts';
import { sleep } from './distant.ts';
import { onFaultyServers } from './faulty-servers.ts';

const READS = [scripts.resultRead.sha, scripts.resultRead.body];

test("the poll's result is delivered although the read after the grant gets no reply", () =>
  onFaultyServers(1, async ({ servers: [server], open }) => {
    let delayedReads: (() => void)[] | undefined;
    const send = async (command: Command) => {
      if (delayedReads !== undefined && READS.includes(command.head?.[0] ?? ''))
        await new Promise<void>((resolve) => delayedReads?.push(resolve));
      return await server.client.send(command);
    };
    const work = withResolvers<string>();
    const running = open().singleFlight('rates', () => work.promise);
    await sleep(100);
    const waiting = open({}, Object.create(server.client, { send: { value: send } })).singleFlight(
      'rates',
      () => 'ran again',
    );
    await sleep(200);
    delayedReads = [];
    while (delayedReads.length === 0) await sleep(10);
    work.resolve('shared');
    await running;
    while (delayedReads.length === 1) await sleep(10);
    delayedReads[0]?.();
    expect(await Promise.race([waiting, sleep(100)])).toBe('shared');
    expect(await open().lock('rates').acquire({ waitMs: 100 })).toBeDefined();
  }));
