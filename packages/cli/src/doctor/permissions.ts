/** Finds out which permissions the connection's user has, by trying the commands with temporary keys. */
import { randomBytes } from 'node:crypto';
import type { Client } from '../connect/client.ts';
import { type AclScope, aclLine, channelPattern, keyPattern } from './acl.ts';

export interface Permissions {
  /** The user's name; `default` without a login. */
  readonly user: string;
  /** The missing permissions, as in an ACL: `+zadd`, `+pubsub|numsub`; `~pattern` for keys, `&pattern` for channels. */
  readonly missing: readonly string[];
  /** An ACL command that grants what Holdfast and this program need. */
  readonly aclLine: string;
}

type Probe = readonly [permission: string, ...command: string[]];

const LIVE_MS = '5000';

export async function probePermissions(client: Client, scope: AclScope): Promise<Permissions> {
  const id = randomBytes(6).toString('hex');
  const missing = new Set<string>();
  for (const [permission, name = '', ...args] of probes(scope, id)) {
    const what = await refusal(client, name, args);
    if (what === 'command') missing.add(permission);
    if (what === 'key') missing.add(keyPattern(scope));
    if (what === 'channel') missing.add(channelPattern(scope));
  }
  const mute = await subscribing(client, scope, id);
  if (mute !== undefined) missing.add(mute);
  const user = String(
    await client.call('ACL', 'WHOAMI').catch(() => (client.options ? userOf(client) : 'app')),
  );
  return { user, missing: [...missing], aclLine: aclLine(user, scope) };
}

function userOf(client: Client): string {
  const { username } = client.options as { username?: string };
  return username ?? 'app';
}

function keysOf({ prefix }: AclScope, id: string) {
  const main = `${prefix}holdfast-doctor:{${id}}`;
  return {
    main,
    set: `${main}:z`,
    hash: `${main}:h`,
    helper: `${prefix}holdfast:{holdfast-doctor:${id}}:probe:`,
  };
}

/** The commands to try. None has a lasting effect. The server checks the permission before anything else. */
function probes(scope: AclScope, id: string): Probe[] {
  const { main, set, hash, helper } = keysOf(scope, id);
  const channel = channelOf(scope, id);
  const plain: Probe[] = [
    ['+ping', 'PING'],
    ['+info', 'INFO', 'server'],
    ['+time', 'TIME'],
    ['+eval', 'EVAL', 'return 1', '1', main],
    ['+evalsha', 'EVALSHA', 'e0e1f9fabfc9d4800c877a703b823ac0578ff8db', '1', main],
    ['+set', 'SET', main, id, 'PX', LIVE_MS],
    ['+get', 'GET', main],
    ['+get', 'GET', helper],
    ['+exists', 'EXISTS', main],
    ['+type', 'TYPE', main],
    ['+pttl', 'PTTL', main],
    ['+pexpire', 'PEXPIRE', main, LIVE_MS],
    ['+zadd', 'ZADD', set, 'XX', '1', 'nobody'],
    ['+zrem', 'ZREM', set, 'nobody'],
    ['+zrange', 'ZRANGE', set, '0', '0'],
    ['+zcard', 'ZCARD', set],
    ['+zscore', 'ZSCORE', set, 'nobody'],
    ['+zmscore', 'ZMSCORE', set, 'nobody'],
    ['+zrank', 'ZRANK', set, 'nobody'],
    ['+zpopmin', 'ZPOPMIN', set],
    ['+del', 'DEL', main],
    ['+publish', 'PUBLISH', channel, ''],
    ['+pubsub|numsub', 'PUBSUB', 'NUMSUB', channel],
  ];
  const overQuorum: Probe[] = [
    ['+hget', 'HGET', hash, 'a'],
    ['+hset', 'HSET', set, 'a', id],
    ['+hdel', 'HDEL', hash, 'a'],
    ['+hmget', 'HMGET', hash, 'a'],
    ['+hgetall', 'HGETALL', hash],
    ['+hexists', 'HEXISTS', hash, 'a'],
  ];
  // Tried only in a Cluster. These commands have no key by which the client could choose a node, so they run in a script that has one.
  const inCluster: Probe[] = [
    ['+spublish', 'SPUBLISH', channel, ''],
    ['+pubsub|shardnumsub', 'PUBSUB', 'SHARDNUMSUB', channel],
  ];
  return [...plain, ...(scope.quorum ? overQuorum : []), ...(scope.cluster ? inCluster : [])];
}

async function refusal(
  client: Client,
  name: string,
  args: string[],
): Promise<'command' | 'key' | 'channel' | undefined> {
  try {
    await client.call(name, ...args);
  } catch (error) {
    return kindOf(error as Error);
  }
  return undefined;
}

/** Which permission is missing. Any other error (NOSCRIPT, a wrong type) means that the server has accepted the permission. */
function kindOf(error: Error): 'command' | 'key' | 'channel' | undefined {
  if (error.name !== 'ReplyError') throw error;
  if (!error.message.startsWith('NOPERM')) return undefined;
  if (/\bkeys?\b/.test(error.message)) return 'key';
  return /channel/.test(error.message) ? 'channel' : 'command';
}

async function subscribing(client: Client, scope: AclScope, id: string): Promise<string | undefined> {
  // Not tried in a Cluster, where messages arrive on other connections. There, a wait in Holdfast shows what is missing.
  if (scope.cluster || !('subscribe' in client) || client.isCluster) return undefined;
  const subscriber = client.duplicate() as Client;
  subscriber.on('error', () => {});
  try {
    await subscriber.connect();
    await subscriber.subscribe(channelOf(scope, id));
    return undefined;
  } catch (error) {
    const kind = kindOf(error as Error);
    return kind === 'channel' ? channelPattern(scope) : kind && '+subscribe';
  } finally {
    subscriber.disconnect();
  }
}

function channelOf({ prefix }: AclScope, id: string): string {
  return `${prefix}holdfast:grants:doctor-${id}`;
}
