/** Servers of each topology, with the CLI and applications on them. All of it ends with the test. */
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { onTestFinished } from 'vitest';
import { startCluster, startServer } from '../../../testkit/src/index.ts';
import { run } from './cli.ts';
import { instanceIn, urlOf } from './cluster.ts';

/** Several servers form a quorum. */
export async function onServers(count: number) {
  const servers = await Promise.all(Array.from({ length: count }, () => startServer()));
  const clients = servers.map(({ url }) => new Redis(url));
  const instances: Holdfast[] = [];
  onTestFinished(async () => {
    await Promise.all(instances.map((one) => one.close()));
    for (const client of clients) client.disconnect();
    await Promise.all(servers.map((server) => server.shutdown()));
  });
  const urls = servers.map(({ url }) => url).join();
  return {
    clients,
    cli: (...args: string[]) => run(urls, count > 1 ? [...args, '--quorum', urls] : args),
    app(prefix: string | false) {
      const holdfast = new Holdfast(clients, { prefix, ttlMs: 600_000, commandTimeoutMs: 60_000 });
      instances.push(holdfast);
      return holdfast;
    },
  };
}

export async function inCluster() {
  const cluster = await startCluster({ replicasPerMaster: 0 });
  onTestFinished(() => cluster.shutdown());
  return {
    cli: (...args: string[]) => run(urlOf(cluster), args),
    app: (prefix: string | false) => instanceIn(cluster, { prefix, commandTimeoutMs: 60_000 }),
  };
}
