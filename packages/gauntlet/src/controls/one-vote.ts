/** A lock on several servers that settles for one vote instead of a majority. */
import type { Control } from './control.ts';
import { controlHold } from './hold.ts';
import { newHolder, newStamp, polling } from './polling.ts';

const RELEASE = `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0`;

export const oneVote: Control = (client, { ttlMs }) =>
  polling(async (name) => {
    // Over a quorum, a control gets one client for each node.
    const nodes = [client].flat();
    const holder = newHolder();
    const votes = await Promise.all(nodes.map((node) => node.set(name, holder, 'PX', ttlMs, 'NX')));
    if (!votes.includes('OK')) return undefined;
    const release = () => Promise.all(nodes.map((node) => node.eval(RELEASE, 1, name, holder)));
    return controlHold(ttlMs, newStamp(), async () => (await release()).includes(1));
  });
