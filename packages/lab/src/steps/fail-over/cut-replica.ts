/**
 * A primary and a replica whose connection is cut. As replication is asynchronous, the primary still replies
 * OK.
 */
import { eventually, type RedisProcess, startProxy, startReplica, startServer } from '@holdfast/testkit';
import type { NamedServer, Recorder } from '../../explore/script.ts';

export class Pair implements AsyncDisposable {
  readonly #link: AsyncDisposable;

  constructor(
    readonly primary: RedisProcess,
    readonly replica: RedisProcess,
    link: AsyncDisposable,
  ) {
    this.#link = link;
  }

  /** Promotes the replica, as Sentinel does when it believes that the primary is dead. */
  async promote(recorder: Recorder, name: string): Promise<void> {
    await this.replica.command('REPLICAOF', 'NO', 'ONE');
    await recorder.say('sentinel', `cannot reach ${name}, and promotes its replica`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.replica.shutdown(), this.primary.shutdown(), this.#link[Symbol.asyncDispose]()]);
  }
}

/** Starts both. Resolves when the replica has had all data of the primary, and then was cut off. */
export async function cutPair(): Promise<Pair> {
  const primary = await startServer();
  const link = await startProxy({ port: primary.port });
  const replica = await startReplica(primary, { lines: [`replicaof 127.0.0.1 ${link.port}`] });
  await link.refuse();
  link.cut();
  const isDown = async () =>
    /master_link_status:down/.test(String(await replica.command('INFO', 'replication')));
  await eventually(isDown, { what: 'the replica has lost its primary' });
  return new Pair(primary, replica, link);
}

/** Gives a server its name in the output. */
export const place = (name: string, server: RedisProcess): NamedServer => ({
  name,
  command: (...args) => server.command(...args),
});

/** The value of the key on each server, without servers that do not reply. */
export async function holders(places: readonly NamedServer[], key: string): Promise<Record<string, string>> {
  const values = await Promise.all(
    places.map(async (one) => [`${key} on ${one.name}`, await one.command('GET', key).catch(() => null)]),
  );
  return Object.fromEntries(values.filter(([, value]) => value !== null));
}
