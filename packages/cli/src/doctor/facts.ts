/** Reads the settings and the state of one server. What the user may not read is left out. */
import { randomBytes } from 'node:crypto';
import type { Redis } from 'ioredis';
import { type Collision, findCollisions } from './collisions.ts';

export interface Facts {
  readonly display: string;
  readonly info: Readonly<Record<string, string>>;
  readonly config: Readonly<Record<string, string>>;
  /** The commands of CAPABILITIES that the server has. */
  readonly knows: readonly string[];
  /** The server's clock minus ours, in ms; `undefined` if the user may not ask for it. */
  readonly offsetMs: number | undefined;
  readonly offsetErrorMs: number;
  /** The measured round trips, in ms, sorted. */
  readonly roundTrips: readonly number[];
  /** The error by which the server refuses writes; `undefined` if it accepts them, or the user may not write. */
  readonly refusal: string | undefined;
  /** Keys that instances with different prefixes share: see `collisions.ts`. */
  readonly collisions: readonly Collision[];
  readonly encrypted: boolean;
  readonly local: boolean;
}

const ROUNDS = 20;
const SETTINGS = ['appendfsync', 'save', 'min-replicas-to-write'];
export const CAPABILITIES = ['delex', 'delifeq', 'spublish', 'waitaof'];

export async function factsOf(redis: Redis, display: string, prefix: string): Promise<Facts> {
  const roundTrips: number[] = [];
  for (let i = 0; i < ROUNDS; i++) {
    const sentAt = performance.now();
    await orNothing(redis.ping(), '');
    roundTrips.push(performance.now() - sentAt);
  }
  const info = parseInfo(await orNothing(redis.info(), ''));
  const settings = await Promise.all(SETTINGS.map((one) => orNothing(redis.config('GET', one), [])));
  const { host = '', path, tls } = redis.options;
  return {
    display,
    info,
    config: Object.fromEntries(pairs((settings as string[][]).flat())),
    knows: await known(redis),
    ...(await clockOf(redis)),
    roundTrips: roundTrips.sort((a, b) => a - b),
    refusal: await refusalOf(redis, prefix),
    collisions: await findCollisions(redis),
    encrypted: tls !== undefined,
    local: path !== undefined || /^(localhost$|127\.|::1$)/.test(host),
  };
}

/** How many names to try until one is in a slot of this Cluster node. That is enough for a hundred nodes. */
const NAMES = 2_000;

/**
 * Finds out whether the server refuses writes, since one that is full or cannot save still answers reads. This write changes nothing,
 * because the key does not exist.
 */
async function refusalOf(redis: Redis, prefix: string): Promise<string | undefined> {
  for (let i = 0; i < NAMES; i++) {
    const key = `${prefix}holdfast-doctor:{${randomBytes(6).toString('hex')}}`;
    const reply = await redis.call('SET', key, '', 'XX').then(
      () => undefined,
      (error: Error) => {
        if (error.name !== 'ReplyError') throw error;
        return error.message;
      },
    );
    if (!reply?.startsWith('MOVED')) return reply?.startsWith('NOPERM') ? undefined : reply;
  }
  return undefined;
}

async function clockOf(redis: Redis): Promise<Pick<Facts, 'offsetMs' | 'offsetErrorMs'>> {
  const sentAt = performance.now();
  const [seconds, us] = (await orNothing(redis.time(), [0, 0])).map(Number);
  const tookMs = performance.now() - sentAt;
  const ours = performance.timeOrigin + sentAt + tookMs / 2;
  const theirs = (seconds ?? 0) * 1_000 + (us ?? 0) / 1_000;
  return { offsetMs: theirs === 0 ? undefined : theirs - ours, offsetErrorMs: tookMs / 2 };
}

/** Which commands the server knows. Without arguments a command does nothing, and the server's error shows whether it knows the command. */
async function known(redis: Redis): Promise<string[]> {
  const replies = await Promise.all(
    CAPABILITIES.map((one) => redis.call(one).catch((error: Error) => error.message)),
  );
  return CAPABILITIES.filter((_, i) => !/unknown command/i.test(String(replies[i])));
}

function parseInfo(text: string): Record<string, string> {
  const lines = text.split('\r\n').filter((line) => line.includes(':') && !line.startsWith('#'));
  return Object.fromEntries(
    lines.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)]),
  );
}

function pairs(flat: readonly string[]): [string, string][] {
  const all: [string, string][] = [];
  for (let i = 0; i + 1 < flat.length; i += 2) all.push([flat[i] ?? '', flat[i + 1] ?? '']);
  return all;
}

/** Returns `nothing` if the server refuses. If no answer comes, the error is passed on. */
async function orNothing<T>(scope: Promise<T>, nothing: T): Promise<T> {
  try {
    return await scope;
  } catch (error) {
    if ((error as Error).name === 'ReplyError') return nothing;
    throw error;
  }
}
