/** What the server executes to hand a lock over, read from its slow log. */
import type { RedisProcess } from '../../../../testkit/src/index.ts';

export interface HandOff {
  /** The commands of one script call, with their arguments. */
  readonly commands: readonly (readonly string[])[];
  /** How many waiters it tried to take out of the queue. */
  readonly pops: number;
  readonly tookUs: number;
}

type Entry = [id: number, at: number, tookUs: number, command: string[], address: string];

/** The script calls that took waiters out of a queue during `work`, in order. */
export async function handOffsDuring(server: RedisProcess, work: () => Promise<unknown>): Promise<HandOff[]> {
  await server.command('CONFIG', 'SET', 'slowlog-log-slower-than', 0, 'slowlog-max-len', 100_000);
  await server.command('SLOWLOG', 'RESET');
  await work();
  await server.command('CONFIG', 'SET', 'slowlog-log-slower-than', -1);
  const log = (await server.command('SLOWLOG', 'GET', -1)) as Entry[];
  const handOffs: HandOff[] = [];
  const pending: string[][] = [];
  // A script's commands have no client address, and are logged before the call itself.
  for (const [, , tookUs, command, address] of log.toReversed()) {
    if (address.startsWith('127.0.0.1')) {
      const commands = pending.splice(0);
      const pops = commands.filter(([name]) => name === 'zpopmin').length;
      if (pops > 0) handOffs.push({ commands, pops, tookUs });
    } else pending.push(command);
  }
  return handOffs;
}
