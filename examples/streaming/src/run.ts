/* The whole run: a server, a stream, subscribers, six scenes. */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Backend,
  type Cleanup,
  dim,
  machineNow,
  type Output,
  type OutputFactory,
  requireBackend,
} from '@holdfast/example-common';
import { Board } from './board.ts';
import { queueUp, type SceneContext, type Subscription } from './context.ts';
import { CUT_OFF, prepare } from './prepare.ts';
import { PriceServer } from './price-server.ts';
import { NAMES, SEATS } from './protocol.ts';
import type { Result } from './result.ts';
import { cutOff } from './scenes/cut-off.ts';
import { empty } from './scenes/empty.ts';
import { fill } from './scenes/fill.ts';
import { handOver } from './scenes/handed-over.ts';
import { keep } from './scenes/kept.ts';
import { kill } from './scenes/killed.ts';

/** Time to read, and for renewals to run. */
const PAUSE_MS = 800;

export async function run(createOutput: OutputFactory, cleanup: Cleanup): Promise<Result> {
  const backend = await requireBackend('streaming', cleanup);
  const startedAt = machineNow();
  const board = new Board();
  const server = await PriceServer.start();
  cleanup.add(() => server.close());
  const output = createOutput(() => board.block(server.monitor));
  cleanup.add(() => output.close());
  introduce(output, backend);
  const context = await prepare({ backend, board, server, output, cleanup });
  const scenes = await play(context);
  const { all, maxOpen } = server.monitor;
  const displaced = all.filter((each) => each.displaced).map(({ subscriber }) => subscriber);
  return {
    server: backend.label,
    seats: SEATS.limit,
    subscribers: NAMES.length,
    ttlMs: context.ttlMs,
    asked: board.asked,
    seated: board.seated,
    ...scenes,
    connections: { total: all.length, maxOpen, displaced },
    tookMs: machineNow() - startedAt,
  };
}

function introduce(output: Output, { label, where, data }: Backend): void {
  output.heading(`Holdfast: ${NAMES.length} subscribers, ${SEATS.limit} slots on a price stream.`);
  output.print(dim(`   Server: ${label}, ${where}`), dim(`           ${data}`));
  output.print('   The stream is real (HTTP, Server-Sent Events); each subscriber is a process.');
}

async function play(context: SceneContext) {
  const [first, second, third] = (await fill(context)) as [Subscription, Subscription, Subscription];
  context.output.heading('2  A subscriber leaves: the next waiter gets its slot');
  const handedOver = await handOver(context, 'D', first);
  await sleep(PAUSE_MS);
  const cut = await cutOff(context, CUT_OFF, second);
  const again = await comeBack(context);
  await sleep(PAUSE_MS);
  const killed = await kill(context, 'C', third);
  const { kept, returned } = await keep(context, 'A', again);
  return { handedOver, cutOff: cut, killed, kept, returned, end: await empty(context) };
}

/** Redis can be reached again. Its slot is somebody else's by now, so it rejoins the queue. */
async function comeBack(context: SceneContext): Promise<Subscription> {
  context.proxy.heal();
  context.proxy.cut(); // force a reconnect, since the old connection has lost bytes
  return queueUp(context, CUT_OFF);
}
