/**
 * Makes each server reply at most once to a request whose replies are counted towards a majority. Two clients
 * of a quorum can lead to one server at any time, for example after a reconnect and a change of DNS. Votes need
 * no help, since a node accepts a stamp only once. But it would confirm a renewal as often as it is asked.
 *
 * A *tally* is the count of one request's replies, and has a serial number. Each of its scripts carries that,
 * and the number of the client that sends it. The server runs the scripts of one tally for only one client.
 * This needs neither the server's identity nor a client that shows its reconnects.
 *
 * All tallies of a name share one key, which has a client's number and the range of tallies that belong to
 * that client. Any client may take the key over with a later tally, so a mix-up that has passed costs no call.
 */
import { ConnectionError } from '../errors.ts';
import { newClientId } from '../protocol/holder-id.ts';
import type { Clock } from '../util/clock.ts';

/** How long a server keeps a client's number after its last request. */
const KEPT_MS = 300_000;
/** A later reply does not count, since the server may have forgotten its first one. Clocks may drift. */
const COUNTS_FOR_MS = 0.9 * KEPT_MS;
const TURNED_AWAY = 'second client';

/**
 * Returns the Lua that precedes a script. It removes ARGV[1], which is a `ticket`. The PEXPIRE comes
 * first because a server that is out of memory accepts it, and then lets the script go on writing.
 * @param key a Lua expression for the tally's key
 * @param call `redis.pcall` lets the script run unchecked if the Redis user may not use that key
 */
export function tallyCheck(key: string, call: 'redis.call' | 'redis.pcall'): string {
  return `do
local client, serial = string.match(table.remove(ARGV, 1), '(%d+) (%d+)')
local key = ${key}
local stored = ${call}('get', key)
local owner, first, last = string.match(type(stored) == 'string' and stored or client .. ' 0 0', '(%d+) (%d+) (%d+)')
serial, first, last = tonumber(serial), tonumber(first), tonumber(last)
if client ~= owner then first = last + 1 end
if serial < first then return '${TURNED_AWAY}' end
redis.pcall('pexpire', key, '${KEPT_MS}')
${call}('set', key, client .. ' ' .. first .. ' ' .. math.max(last, serial), 'px', '${KEPT_MS}')
end
`;
}

export interface Tally {
  /** The part of the key that is the same for all names. */
  readonly id: string;
  /** The first argument of a script that begins with `tallyCheck`. */
  ticket(clientNumber: number): string;
  /** Resolves with the reply of a script that begins with `tallyCheck`, or rejects if it must not count. */
  count(replying: Promise<unknown>): Promise<unknown>;
}

/** The tallies on one list of clients. */
export class Tallies {
  private begun = 0;

  /** @param id belongs to this list alone, since another may have the same servers in another order */
  constructor(
    private readonly clock: Pick<Clock, 'now'>,
    private readonly id = newClientId(),
  ) {}

  begin(): Tally {
    const { id, clock } = this;
    const serial = ++this.begun;
    const endsAt = clock.now() + COUNTS_FOR_MS;
    const count = async (replying: Promise<unknown>) => {
      const reply = await replying;
      if (String(reply) === TURNED_AWAY)
        throw new ConnectionError(
          'another client of the quorum has reached the same server, which counts only once; check where their addresses lead',
          undefined,
        );
      if (clock.now() > endsAt) throw new ConnectionError('the reply came too late to count', undefined);
      return reply;
    };
    return { id, ticket: (clientNumber) => `${clientNumber} ${serial}`, count };
  }
}
