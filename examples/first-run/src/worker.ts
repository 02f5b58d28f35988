/* A worker process: opens its own connection, then handles commands from the parent. */
import { handleCommands, machineNow } from '@holdfast/example-common/worker';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import type { Command, OpenCommand, WorkerEvent } from './protocol.ts';
import { Seller } from './seller.ts';
import { RedisShop } from './shop.ts';

let name = '';
let seller: Seller | undefined;

function sendReport(event: WorkerEvent): Promise<void> {
  const report = { ...event, from: name, at: machineNow() };
  return new Promise((resolve) => process.send?.(report, undefined, undefined, () => resolve()));
}

async function open(opening: OpenCommand): Promise<void> {
  const { url, prefix } = opening;
  name = opening.name;
  const redis = new Redis(url);
  redis.on('error', () => {}); // a command that fails is reported; ioredis would print each attempt
  await redis.ping();
  const holdfast = new Holdfast(redis, { prefix, label: `worker ${name}` });
  seller = new Seller({ name, holdfast, shop: new RedisShop(redis, prefix), sendReport });
  await sendReport({ is: 'ready' });
}

handleCommands<OpenCommand | Command>(async (command) => {
  await (command.do === 'open' ? open(command) : seller?.handle(command));
});
