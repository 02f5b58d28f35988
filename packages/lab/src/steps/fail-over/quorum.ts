/** Holdfast's quorum, when one of its servers fails or loses its data. */
import { type RedisProcess, startProxy, startServer } from '@holdfast/testkit';
import type { Script, ScriptResult } from '../../explore/script.ts';
import { cutPair } from './cut-replica.ts';
import { Members, node } from './members.ts';

async function withServers(
  count: number,
  play: (servers: RedisProcess[]) => Promise<ScriptResult>,
): Promise<ScriptResult> {
  const servers = await Promise.all(Array.from({ length: count }, () => startServer()));
  try {
    return await play(servers);
  } finally {
    await Promise.all(servers.map((server) => server.shutdown()));
  }
}

/** All servers have granted the lock. Node 1 is the primary of a replica that does not have it. */
async function oneFailsOver(servers: readonly RedisProcess[]): Promise<ScriptResult> {
  await using pair = await cutPair();
  const others = servers.map((server, i) => node(i + 2, server));
  await using members = new Members([node(1, pair.primary), ...others]);
  await members.recorder.say('network', 'the link from node 1 to its replica is cut');
  await members.take('A');
  members.nodes[0] = node(1, pair.replica, ' (promoted)');
  await pair.promote(members.recorder, 'node 1');
  await members.take('B');
  await members.renew('A');
  return members.verdict();
}

/** All servers have granted the lock, and as many are killed as a majority can do without. */
async function someAreKilled(servers: readonly RedisProcess[]): Promise<ScriptResult> {
  await using members = new Members(servers.map((server, i) => node(i + 1, server)));
  await members.take('A');
  const victims = servers.slice(majorityOf(servers.length));
  for (const server of victims) await server.kill9();
  await members.recorder.say(
    'crash',
    `${namesFrom(majorityOf(servers.length), victims)} ${victims.length > 1 ? 'are' : 'is'} killed`,
  );
  await members.take('B');
  await members.renew('A');
  return members.verdict();
}

/**
 * A can reach only a bare majority, which grants the lock, and one of these servers loses its data. None of
 * the servers saves its data to a disk.
 */
async function oneForgets(servers: readonly RedisProcess[]): Promise<ScriptResult> {
  const majority = majorityOf(servers.length);
  const far = servers.slice(majority);
  const links = await Promise.all(far.map(({ port }) => startProxy({ port })));
  await using members = new Members(servers.map((server, i) => node(i + 1, server)));
  const { recorder } = members;
  try {
    for (const link of links) await link.refuse();
    await recorder.say('network', `no request of A reaches ${namesFrom(majority, far)}`);
    await members.take('A', [...servers.slice(0, majority), ...links]);
    await servers[majority - 1]?.kill9();
    await servers[majority - 1]?.restart();
    await recorder.say('crash', `node ${majority} restarts without its data`);
    await members.take('B');
    return members.verdict();
  } finally {
    await Promise.all(links.map((link) => link[Symbol.asyncDispose]()));
  }
}

const majorityOf = (count: number) => Math.floor(count / 2) + 1;
const namesFrom = (first: number, servers: readonly RedisProcess[]) =>
  servers.map((_, i) => `node ${first + i + 1}`).join(' and ');

type Run = Pick<Script, 'actors' | 'run'>;
const ACTORS = ['A', 'B'];
/** @param count the number of independent servers */
export const quorumFailOver = (count: number): Run => ({
  actors: ACTORS,
  run: () => withServers(count - 1, oneFailsOver),
});
export const quorumKilled = (count: number): Run => ({
  actors: ACTORS,
  run: () => withServers(count, someAreKilled),
});
export const quorumForgets = (count: number): Run => ({
  actors: ACTORS,
  run: () => withServers(count, oneForgets),
});
