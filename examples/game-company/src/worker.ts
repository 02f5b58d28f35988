/* A worker process: opens its own connections, lets its tasks work, and reports. */
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { MarketplaceClient } from './marketplace-client.ts';
import type { Command, OpenCommand, Report } from './protocol.ts';
import { Team } from './team.ts';

let team: Team | undefined;

function sendReport(report: Report): void {
  process.send?.(report);
}

async function handle(command: Command): Promise<void> {
  if (command.do === 'open') await open(command);
  else if (command.do === 'work') await team?.work(command.guarded);
  else if (team) sendReport({ is: 'rested', tally: await team.rest() });
}

async function open({ name, url, prefix, marketplacePort }: OpenCommand): Promise<void> {
  const redis = new Redis(url);
  redis.on('error', () => {}); // a command that fails is reported; ioredis would print each attempt
  await redis.ping();
  const holdfast = new Holdfast(redis, { prefix, label: `process ${name}` });
  team = new Team(holdfast, new MarketplaceClient(marketplacePort, name));
  sendReport({ is: 'ready' });
}

process.on('message', (command: Command) => {
  handle(command).catch((error: Error) => sendReport({ is: 'failed', why: error.message }));
});
process.on('disconnect', () => process.exit());
// Ctrl-C reaches every process of the terminal's group; the orchestrator alone decides how this one ends.
process.on('SIGINT', () => {});
