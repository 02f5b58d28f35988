/**
 * A quorum of three, when the clock of one server of a bare majority jumps forward. Redis expires keys by the
 * wall clock, so that server drops the lock early. The jump is real: a preloaded library shifts the time that
 * this one process reads.
 */
import { type RedisProcess, startProxy, startServer, whyNoClockShift } from '@holdfast/testkit';
import { AcquireTimeoutError, type Lease, type Lock } from 'holdfast';
import type { Recorder, Script, ScriptResult } from '../../explore/script.ts';
import { LEASE_S } from '../locks/lab-lock.ts';
import { place } from './cut-replica.ts';
import { quorumOf, take, verdict } from './majority.ts';
import { Members, node } from './members.ts';
import { Register } from './register.ts';

const JUMP_S = LEASE_S + 20;
/** Far shorter than the lease, so that no caller can get the lock by waiting for its regular end. */
const WAIT_MS = 20_000;

async function jumpClock(recorder: Recorder, second: RedisProcess): Promise<void> {
  await second.shiftClock(JUMP_S * 1_000);
  await recorder.say(
    'time',
    `the clock of node 2 jumps forward by ${JUMP_S} s, more than A's lease of ${LEASE_S} s`,
  );
}

async function handWritten(): Promise<ScriptResult> {
  await using first = await startServer();
  await using second = await startServer({ clockShift: true });
  await using third = await startServer();
  const quorum = quorumOf([place('node 1', first), place('node 2', second), place('node 3', third)]);
  const { recorder } = quorum;
  await third.kill9();
  await recorder.say('crash', 'node 3 is down');
  await take(quorum, 'A');
  await third.restart();
  await recorder.say('operator', 'starts node 3 again');
  await jumpClock(recorder, second);
  await take(quorum, 'B');
  return await verdict(quorum);
}

async function withHoldfast(): Promise<ScriptResult> {
  await using first = await startServer();
  await using second = await startServer({ clockShift: true });
  await using third = await startServer();
  await using link = await startProxy({ port: third.port });
  const nodes = [node(1, first), node(2, second), node(3, third)];
  await using members = new Members(nodes, { acquire: waitForLease, resource: new Register(true) });
  await link.refuse();
  await members.recorder.say('network', 'no request of A reaches node 3');
  await members.take('A', [first, second, link]);
  await jumpClock(members.recorder, second);
  await members.take('B');
  // The resource can refuse A only after it has seen the token of B.
  await members.write('A');
  await members.write('B');
  await members.write('A');
  // Otherwise the release of A's lease at the end would wait for node 3 until it times out.
  await link.refuse(false);
  return members.verdict();
}

/**
 * Each caller needs the votes of two particular servers. A single try would give up if a busy machine delayed
 * one of them.
 */
async function waitForLease(lock: Lock): Promise<Lease | undefined> {
  try {
    return await lock.acquire({ ttlMs: LEASE_S * 1_000, waitMs: WAIT_MS });
  } catch (error) {
    if (error instanceof AcquireTimeoutError) return undefined;
    throw error;
  }
}

type Run = Pick<Script, 'actors' | 'run' | 'whyUnavailable'>;
const common = { actors: ['A', 'B'], whyUnavailable: whyNoClockShift };
export const majorityClockJumps: Run = { ...common, run: handWritten };
export const quorumClockJumps: Run = { ...common, run: withHoldfast };
