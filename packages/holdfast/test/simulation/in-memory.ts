/** Instances that share one memory server, in simulated time. Much cheaper than `distant.ts`, but no Lua. */
import { Holdfast, MemoryServer } from '../../src/index.ts';
import { seed } from '../behaviour/support/seed.ts';
import { inSimulatedTime } from '../model/time.ts';
import { withSeededLibrary } from './seeded.ts';

export interface Link {
  /** While it is true, every command of the instance fails. */
  isCut: boolean;
}

export type OpenInMemory = (options?: Parameters<typeof Holdfast.inMemory>[0], link?: Link) => Holdfast;

/** Runs `scenario`, and closes its instances. Time is `performance.now()`. */
export function inMemory(scenario: (open: OpenInMemory) => Promise<void>): Promise<void> {
  const run = async () => {
    const server = new MemoryServer();
    const instances: Holdfast[] = [];
    try {
      await scenario((options, link) => {
        const holdfast = Holdfast.inMemory({ ...options, server: link ? behind(link, server) : server });
        holdfast.on('warning', () => {});
        instances.push(holdfast);
        return holdfast;
      });
    } finally {
      await Promise.all(instances.map((one) => one.close()));
    }
  };
  return withSeededLibrary(seed, () => inSimulatedTime(run));
}

function behind(link: Link, server: MemoryServer): MemoryServer {
  const at: MemoryServer['at'] = (subject) => {
    if (link.isCut) throw new Error('Connection is closed.');
    return server.at(subject);
  };
  return Object.create(server, { at: { value: at } });
}
