/* The whole run: a server, a marketplace, worker processes, four scenes. */
import { type Backend, type Cleanup, dim, findBackend, UsageError } from '@holdfast/example-common';
import { Holdfast } from 'holdfast';
import { Marketplace } from './marketplace.ts';
import type { Result } from './result.ts';
import { ACCOUNTS, LIMIT, PROCESSES, TASKS, TASKS_EACH } from './rules.ts';
import type { SceneContext } from './scenes/context.ts';
import { ending } from './scenes/ending.ts';
import { killed } from './scenes/killed.ts';
import { withSemaphore } from './scenes/with-semaphore.ts';
import { withoutSemaphore } from './scenes/without-semaphore.ts';
import type { Screen } from './screen.ts';
import { WorkerProcess } from './worker-process.ts';

export async function run(screen: Screen, cleanup: Cleanup): Promise<Result> {
  cleanup.add(() => screen.close());
  const backend = await findBackend('game-company', cleanup);
  if ('why' in backend) throw noServer(backend.why);
  const startedAt = performance.now();
  const context = await setUp(backend, screen, cleanup);
  const scenes = await playAll(context);
  const { label: server } = backend;
  const numbers = { processes: PROCESSES.length, tasks: TASKS, accounts: ACCOUNTS, limit: LIMIT };
  return { server, ...numbers, ...scenes, tookMs: performance.now() - startedAt };
}

function noServer(why: string): UsageError {
  return new UsageError(
    `This example needs a Redis or Valkey server, but none was found (${why}): install redis-server or valkey-server, or set REDIS_URL.`,
  );
}

async function setUp(backend: Backend, screen: Screen, cleanup: Cleanup): Promise<SceneContext> {
  const { redis, url, prefix } = backend;
  const marketplace = await Marketplace.open();
  cleanup.add(() => marketplace.close());
  introduce(screen, backend, marketplace);
  const holdfast = new Holdfast(redis, { prefix, label: 'game company' });
  cleanup.add(() => holdfast.close());
  const processes = PROCESSES.map((name) => new WorkerProcess(name));
  cleanup.add(() => Promise.all(processes.map((process) => process.kill())));
  await Promise.all(processes.map((each) => each.open({ url, prefix, marketplacePort: marketplace.port })));
  return { processes, marketplace, holdfast, screen };
}

function introduce(screen: Screen, { label, where, data }: Backend, { port }: Marketplace): void {
  const pool = `${PROCESSES.length} processes of ${TASKS_EACH}`;
  screen.heading(`A game company: ${TASKS} workers (${pool}) sell in ${ACCOUNTS} accounts`);
  screen.print(
    `   of a marketplace. Its third-party API allows ${LIMIT} concurrent calls`,
    '   per account. The API does the counting; a few accounts get most of the calls.',
    dim(`   Server: ${label}, ${where}`),
    dim(`           ${data}`),
    dim(`   Marketplace: http://127.0.0.1:${port}, a call takes 10 to 40 ms`),
  );
}

async function playAll(context: SceneContext) {
  const [victim] = context.processes as [WorkerProcess];
  return {
    withoutSemaphore: await withoutSemaphore(context),
    withSemaphore: await withSemaphore(context),
    killed: await killed(context, victim),
    ending: await ending(context),
  };
}
