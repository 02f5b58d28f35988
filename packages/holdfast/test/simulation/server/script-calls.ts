/**
 * The library's script calls with the arguments that `src/store/` passes, made by a few holders that remember
 * earlier replies.
 */

import { scripts } from '../../../src/lua/generated-all.ts';

/** The last one has no subscriber. */
export const CHANNELS = ['ears:0', 'ears:1', 'ears:2'] as const;
const TTL_MS = '7200000';
const QUEUE_TTL_MS = '3600000';
const NAME = 'name';

/** Random choices; each call takes what it needs. */
interface Choice {
  readonly who: number;
  readonly waits: boolean;
  /** Whether it knows its token, and leaves the queue. */
  readonly knows: boolean;
  readonly own: boolean;
  readonly count: number;
}

export interface ScriptCall {
  readonly holder: string;
  readonly body: string;
  readonly keys: readonly string[];
  readonly args: readonly string[];
}

/** The timestamps that holders have received, as placeholders (see `Times`). */
export class Memory {
  readonly tokens = new Map<string, string>();
  readonly tickets = new Map<string, string>();
  /** The current server time. */
  stamp = '';
}

type Make = (choice: Choice, memory: Memory) => ScriptCall;
type Args = (me: Me, choice: Choice) => readonly string[];

/** A simulated caller. */
interface Me {
  readonly holder: string;
  readonly token: string;
  readonly ticket: string;
  readonly channel: string;
  readonly stamp: string;
  /** Its queue entry, or `''` if it does not wait. */
  member(waits: boolean, wants?: string, kind?: 'p' | 'q'): string;
  /** The second identity, used for its upgrade. */
  upgrade(): Me;
}

function meet(holder: string, who: number, memory: Memory): Me {
  const channel = CHANNELS[who % CHANNELS.length] ?? '';
  return {
    holder,
    channel,
    stamp: memory.stamp,
    token: memory.tokens.get(holder) ?? '',
    ticket: memory.tickets.get(holder) ?? '',
    member: (waits, wants = '', kind = 'p') =>
      waits ? `${holder} ${TTL_MS} ${wants}${kind} ${channel}` : '',
    upgrade: () => meet(`hf1-upgrade${who}.client`, who, memory),
  };
}

/** Makes an offer last an hour, like everything else here, so that no reply depends on the test's speed. */
const withLongOffers = (body: string) => body.replace(/isSlow and \d+ or \d+/, '3600000');

const call =
  ({ body }: { readonly body: string }, keys: readonly string[], args: Args, upgrades = false): Make =>
  (choice, memory) => {
    const me = meet(`hf1-secret${choice.who}.client${choice.who}`, choice.who, memory);
    return {
      holder: (upgrades ? me.upgrade() : me).holder,
      body: withLongOffers(body),
      keys,
      args: args(me, choice),
    };
  };

const value = ({ holder, token }: Me, knows: boolean) =>
  knows && token !== '' ? `${holder}:${token}` : holder;
const modeOf = ({ who }: Choice) => ['r', 'u', 'w', 'r', 'u'][who] ?? 'r';
const slotted = ({ who }: Choice) => (who % 2 === 0 ? '1' : '0');
const permitsOf = ({ who }: Choice) => String(1 + (who % 3));
const permitsWanted = (choice: Choice) => `${permitsOf(choice)} ${slotted(choice)} `;
const ownOf = (me: Me, { own }: Choice) => (own ? me.channel : '');

const lockKeys = [NAME, 'fence', 'queue', 'offers'];
export const lockCalls: readonly Make[] = [
  call(scripts.acquire, lockKeys, (me, { waits }) => [
    ...[me.holder, TTL_MS, me.member(waits), waits ? me.ticket : ''],
  ]),
  call(scripts.acquire, lockKeys, (me, { waits }) => [me.holder, TTL_MS, me.member(waits)]),
  call(scripts.take, lockKeys.slice(0, 2), (me) => [`${me.holder}:${me.stamp}`, TTL_MS, me.stamp]),
  call(scripts.release, lockKeys, (me, { knows }) => [value(me, knows)]),
  call(scripts.release, lockKeys, (me, choice) => [
    ...[value(me, choice.knows), ownOf(me, choice), me.member(choice.waits)],
  ]),
  call(scripts.renew, [NAME], (me) => [value(me, true), TTL_MS]),
  call(scripts.adoptUndo, [NAME], (me, { knows }) => [value(me, knows), value(me.upgrade(), false)]),
  call(scripts.inspect, lockKeys, () => []),
];

const semaphoreKeys = [NAME, 'waiters', 'offers'];
export const semaphoreCalls: readonly Make[] = [
  call(scripts.semaphoreAcquire, semaphoreKeys, (me, choice) => [
    ...[me.holder, permitsOf(choice), TTL_MS, choice.knows ? '3' : '', slotted(choice)],
    ...[me.member(choice.waits, permitsWanted(choice)), choice.waits ? me.ticket : '', QUEUE_TTL_MS],
  ]),
  call(scripts.semaphoreRelease, semaphoreKeys, (me, choice) => [
    ...[me.holder, permitsOf(choice), choice.knows ? me.token : '', slotted(choice)],
    ...[me.member(choice.waits, permitsWanted(choice)), '0', ownOf(me, choice)],
  ]),
  call(scripts.semaphoreRenew, [NAME], (me, choice) => [
    ...[me.holder, permitsOf(choice), me.token || '0', TTL_MS],
  ]),
  call(scripts.semaphoreLimit, semaphoreKeys, (me, { count }) => [String(count), me.stamp]),
  call(scripts.semaphoreInspect, semaphoreKeys, () => ['0', '1000']),
];

const slotsWanted = (choice: Choice) =>
  Array.from({ length: Number(permitsOf(choice)) }, (_, i) => (choice.count + i) % 5).join(',');
const slotsMember = (me: Me, choice: Choice) => me.member(choice.waits, `${permitsOf(choice)} 1 `, 'q');
const slotsTicket = (me: Me, { waits }: Choice) => (waits ? me.ticket || me.stamp : '');
const slotsValue = ({ holder, token }: Me) => `${holder}:${token || '0'}`;

export const slotsCalls: readonly Make[] = [
  call(scripts.slotsVote, semaphoreKeys, (me, choice) => [
    ...[me.holder, TTL_MS, me.stamp, choice.knows ? '3' : '', permitsOf(choice), slotsWanted(choice)],
    ...[slotsMember(me, choice), slotsTicket(me, choice), QUEUE_TTL_MS],
  ]),
  call(scripts.slotsRelease, semaphoreKeys, (me, choice) => [
    ...[value(me, choice.knows), me.stamp, slotsMember(me, choice), '', ''],
  ]),
  call(scripts.slotsRelease, semaphoreKeys, (me, choice) => {
    const entry = { ...choice, waits: true };
    return [value(me, choice.knows), '', slotsMember(me, entry), slotsTicket(me, entry), QUEUE_TTL_MS];
  }),
  call(scripts.slotsRenew, [NAME], (me) => [slotsValue(me), TTL_MS]),
  call(scripts.slotsTopUp, [NAME], (me, choice) => [slotsValue(me), TTL_MS, slotsWanted(choice)]),
  call(scripts.slotsMove, [NAME], (me, choice) => [slotsValue(me), slotsWanted(choice)]),
  call(scripts.slotsLimit, semaphoreKeys, (me, { count }) => [String(count), me.stamp]),
  call(scripts.slotsLease, [NAME], (me) => [me.token]),
  call(scripts.slotsInspect, semaphoreKeys, () => []),
];

const upgradeWanted = (me: Me, { count }: Choice) => `${me.holder}:${me.token}/${count} `;
const upgradeMember = (me: Me, choice: Choice) =>
  me.upgrade().member(choice.waits, upgradeWanted(me, choice));

const readWriteKeys = [NAME, 'turns', 'offers'];
export const readWriteCalls: readonly Make[] = [
  call(scripts.readWriteAcquire, readWriteKeys, (me, choice) => [
    ...[me.holder, modeOf(choice), TTL_MS, me.member(choice.waits, `${modeOf(choice)} `)],
    ...[choice.waits ? me.ticket : '', QUEUE_TTL_MS],
  ]),
  call(scripts.readWriteRelease, readWriteKeys, (me, choice) => [
    ...[
      me.holder,
      choice.knows ? me.token : '',
      me.member(choice.waits, `${modeOf(choice)} `),
      '0',
      ownOf(me, choice),
    ],
  ]),
  call(scripts.readWriteRenew, [NAME], (me, { waits }) => [
    ...[me.holder, me.token || '0', TTL_MS, waits ? '1' : '0'],
  ]),
  call(
    scripts.readWriteUpgrade,
    readWriteKeys,
    (me, choice) => [me.holder, me.token, String(choice.count), upgradeMember(me, choice), QUEUE_TTL_MS],
    true,
  ),
  call(scripts.readWriteStepDown, readWriteKeys, (me, choice) => [
    ...[me.holder, me.token, String(choice.count), choice.knows ? me.upgrade().token : ''],
    ...[upgradeMember(me, choice), ownOf(me, choice)],
  ]),
  call(scripts.readWriteStepDown, readWriteKeys, (me, choice) => [
    me.holder,
    me.token,
    '',
    '',
    '',
    ownOf(me, choice),
  ]),
  call(scripts.readWriteInspect, readWriteKeys, () => ['1000000000000', '1000']),
];
