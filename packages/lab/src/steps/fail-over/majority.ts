/**
 * The lab's hand-written lock on a quorum of three servers, when one of them loses its data. This is not
 * Holdfast's quorum.
 */
import { startServer } from '@holdfast/testkit';
import { type NamedServer, Recorder, type Script, type ScriptResult } from '../../explore/script.ts';
import { acquireOnMajority, type Quorum } from '../locks/redlock.ts';
import { cutPair, holders, place } from './cut-replica.ts';

const LOCK = 'lock';

export function quorumOf(places: NamedServer[]): Quorum {
  return { places, recorder: new Recorder(() => holders(places, LOCK)) };
}

export async function take(quorum: Quorum, who: string): Promise<void> {
  if (await acquireOnMajority(quorum, who, LOCK)) quorum.recorder.enter(who);
}

export async function verdict({ recorder }: Quorum): Promise<ScriptResult> {
  await recorder.say('A', 'is still working');
  const inside = recorder.lines.at(-1)?.inside ?? [];
  const why = inside.length > 1 ? `${inside.join(' and ')} each have a majority` : undefined;
  return { lines: recorder.lines, why };
}

/** All three servers have granted the lock. Node 1 is the primary of a replica that does not have it. */
async function oneFailsOver(): Promise<ScriptResult> {
  await using pair = await cutPair();
  await using second = await startServer();
  await using third = await startServer();
  const places = [place('node 1', pair.primary), place('node 2', second), place('node 3', third)];
  const quorum = quorumOf(places);
  await quorum.recorder.say('network', 'the link from node 1 to its replica is cut');
  await take(quorum, 'A');
  places[0] = place('node 1 (promoted)', pair.replica);
  await pair.promote(quorum.recorder, 'node 1');
  await take(quorum, 'B');
  return await verdict(quorum);
}

/** Only two servers have granted the lock, and one of them loses its data. */
async function oneForgets(): Promise<ScriptResult> {
  await using first = await startServer();
  await using second = await startServer();
  await using third = await startServer();
  const quorum = quorumOf([place('node 1', first), place('node 2', second), place('node 3', third)]);
  const { recorder } = quorum;
  // None of the servers saves its data to a disk.
  await third.kill9();
  await recorder.say('crash', 'node 3 is down');
  await take(quorum, 'A');
  await third.restart();
  await recorder.say('operator', 'starts node 3 again');
  await second.kill9();
  await second.restart();
  await recorder.say('crash', 'node 2 restarts without its data');
  await take(quorum, 'B');
  return await verdict(quorum);
}

export const majorityFailOver: Pick<Script, 'actors' | 'run'> = { actors: ['A', 'B'], run: oneFailsOver };
export const majorityForgets: Pick<Script, 'actors' | 'run'> = { actors: ['A', 'B'], run: oneForgets };
