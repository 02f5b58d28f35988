/** Makes the transfers of a scenario through the public API, without checking the results. */
import type { Redis } from 'ioredis';
import type { GuardedCommand, Lease, Lock } from '../../../src/index.ts';
import { SLACK_MS } from '../invariants.ts';
import { type Disturbance, INSTANCES } from '../scenario.ts';
import { stopSlowly } from '../stopping.ts';
import { abortAfter, now, sleep } from '../time.ts';
import type { World } from '../world.ts';
import {
  ACCOUNTS,
  accountsOf,
  type Balances,
  type Entry,
  NAMES,
  OPENING_BALANCE,
  TransactionLog,
  type Transfer,
} from './log.ts';
import type { TransactionScenario, TransferRequest } from './scenario.ts';

const THROWN = new Error('thrown by the function');
/** Takes no time, unless a hold or a function still counts as running. */
const DRAIN_MS = 20_000;

/** What a function needs of its lease or transaction. */
type Holding = Pick<Lease, 'signal' | 'fencingToken'>;

const balancesOf = (accounts: readonly string[], replies: readonly unknown[]): Balances =>
  Object.fromEntries(accounts.map((account, i) => [account, Number(replies[i] ?? OPENING_BALANCE)]));

export class TransactionCallers {
  readonly #log: TransactionLog;
  readonly #server: Redis;

  constructor(private readonly world: World<TransactionScenario>) {
    this.#log = new TransactionLog(world.history);
    this.#server = world.deployment.direct[0] as Redis;
  }

  async play(): Promise<TransactionLog> {
    const { world } = this;
    for (const { afterMs, instance, action } of world.scenario.timeline) {
      if (afterMs > 0) await sleep(afterMs);
      if (action.do !== 'transfer') {
        this.#disturb(instance, action);
        continue;
      }
      world.spawn(this.#call(instance, action));
      for (let i = 0; i < (action.copies ?? 0); i++)
        world.spawn(this.#call(instance, { ...action, atStart: undefined, atEnd: undefined }));
      this.#disturb(instance, action.during);
    }
    await world.idle();
    // This comes before `close()`, which would release a hold that has leaked.
    await Promise.all(NAMES.map((name) => this.#awaitRelease(name)));
    for (let instance = 0; instance < INSTANCES; instance++) world.spawn(world.close(instance, DRAIN_MS));
    await world.finish();
    await this.#readBooks();
    return this.#log;
  }

  #disturb(instance: number, disturbance: Disturbance | undefined): void {
    if (disturbance) this.world.spawn(this.world.disturb(instance, disturbance));
  }

  #lock(instance: number, name: string): Lock {
    const { cooldownMs, reentrant } = this.world.scenario;
    return this.world.member(instance).holdfast.lock(name, { cooldownMs, reentrant });
  }

  /** In the slot of the locks, but not among the keys of the library. */
  #key(name: string): string {
    return `${this.world.prefix}-books:${name}`;
  }

  #reads({ names }: Transfer): GuardedCommand[] {
    return names.flatMap(accountsOf).map((account) => ['GET', this.#key(account)]);
  }

  #call(instance: number, request: TransferRequest): Promise<void> {
    if (request.method === 'use' && request.target !== 'all') return this.#use(instance, request);
    if (request.method === 'nested' && this.world.scenario.reentrant) return this.#nest(instance, request);
    return this.#transact(instance, request);
  }

  #transact(instance: number, request: TransferRequest): Promise<void> {
    return this.#record(instance, 'transact', request, async (transfer, options) => {
      const locks = transfer.names.map((name) => this.#lock(instance, name));
      const target = locks.length > 1 ? this.world.member(instance).holdfast.all(locks) : (locks[0] as Lock);
      const id = await target.transact(
        this.#reads(transfer),
        async (replies, tx) => {
          transfer.runs.push(now());
          tx.write(...(await this.#work(transfer, replies, tx)));
          if (request.end === 'throw') throw THROWN;
          return transfer.id;
        },
        options,
      );
      if (id !== transfer.id) transfer.outcome = `resolved with ${id}`;
    });
  }

  #use(instance: number, request: TransferRequest): Promise<void> {
    return this.#record(instance, 'use', request, (transfer, options) =>
      this.#lock(instance, request.target).use(async (lease) => {
        transfer.runs.push(now());
        const writes = await this.#work(transfer, await lease.guard(this.#reads(transfer)), lease);
        if (request.end === 'throw') throw THROWN;
        if (writes.length > 0) await lease.guard(writes);
        // `use` still rejects if the lease is lost from now on.
        transfer.outcome = 'resolved';
      }, options),
    );
  }

  #nest(instance: number, request: TransferRequest): Promise<void> {
    const inner = { ...request, identifier: undefined };
    return this.#record(instance, 'outer', { ...request, target: 'main' }, (transfer, options) =>
      this.#lock(instance, 'main').use(async () => {
        transfer.runs.push(now());
        await this.#transact(instance, inner);
        await this.#transact(instance, { ...inner, target: 'main', atStart: undefined, atEnd: undefined });
      }, options),
    );
  }

  async #record(
    instance: number,
    method: Transfer['method'],
    request: TransferRequest,
    call: (transfer: Transfer, options: object) => Promise<void>,
  ): Promise<void> {
    const { scenario, history } = this.world;
    const { target, waitMs, identifier, abortAfterMs } = request;
    const names = target === 'all' ? NAMES : [target];
    const options = request.options ?? scenario.options;
    const id = this.#log.transfers.length;
    const transfer: Transfer = {
      id,
      instance,
      method,
      names,
      request,
      options,
      runs: [],
      from: now(),
      to: 0,
    };
    this.#log.transfers.push(transfer);
    const all = { ...options, ...scenario.waitLimits, waitMs, ...(target !== 'all' && { identifier }) };
    const signal = abortAfterMs === undefined ? undefined : abortAfter(abortAfterMs);
    history.log(`#${id} i${instance} ${method} ${names} ${JSON.stringify(all)}`);
    let detail = '';
    try {
      await call(transfer, { ...all, signal });
      transfer.outcome ??= 'resolved';
    } catch (error) {
      const { name, message } = error as Error;
      transfer.outcome ??= error === THROWN ? 'thrown' : error === signal?.reason ? 'aborted' : name;
      detail = message.slice(0, 110);
    }
    transfer.to = now();
    history.log(`#${id} ${transfer.outcome} ${detail}`);
  }

  /** Returns the writes. They set absolute balances, so that a stale read creates or destroys money. */
  async #work(transfer: Transfer, replies: readonly unknown[], holding: Holding): Promise<GuardedCommand[]> {
    const { id, instance, request } = transfer;
    const accounts = transfer.names.flatMap(accountsOf);
    const read = balancesOf(accounts, replies);
    transfer.read = read;
    transfer.token = holding.fencingToken;
    this.world.history.log(`#${id} reads ${JSON.stringify(read)} with token ${transfer.token}`);
    const from = now();
    let abortedAt = Infinity;
    holding.signal.addEventListener('abort', () => (abortedAt = now()));
    this.#disturb(instance, request.atStart);
    if (request.workMs > 0) await sleep(request.workMs);
    await stopSlowly(holding.signal, this.world.scenario.stopShare, transfer.options);
    if (abortedAt < Infinity) transfer.stopped = { from, abortedAt, to: now() };
    this.#disturb(instance, request.atEnd);
    if (request.atEnd?.do === 'loseReplies' && request.forgetsCommits)
      this.world.spawn(this.#forgetCommits(request.atEnd.ms / 2));
    if (request.end === 'readOnly') return [];
    if (request.end !== 'throw') transfer.wrote = { at: now(), wasLost: holding.signal.aborted };
    const [payer, payee] = [accounts[id % 2], accounts.at(-1 - (id % 2))] as [string, string];
    const amount = id + 1;
    const written = { [payer]: (read[payer] as number) - amount, [payee]: (read[payee] as number) + amount };
    const entry: Entry = { id, read, written };
    return [
      ['SET', this.#key(payer), written[payer] as number],
      ...(request.end === 'badWrite' ? [['LPOP', this.#key(payer)] as const] : []),
      ['SET', this.#key(payee), written[payee] as number],
      ['RPUSH', this.#key('entries'), JSON.stringify(entry)],
    ];
  }

  /** Stands in for an outage that outlasts the records. */
  async #forgetCommits(afterMs: number): Promise<void> {
    await sleep(afterMs);
    const count = await this.world.deployment.delete(`*${this.world.prefix}*:commit-*`);
    this.world.history.log(`the server forgets ${count} commits`);
  }

  async #awaitRelease(name: string): Promise<void> {
    const from = now();
    while (await this.#server.exists(`${this.world.prefix}:${name}`)) {
      if (now() - from > SLACK_MS) return void this.#log.leftTaken.push({ name, from, to: now() });
      await sleep(20);
    }
  }

  async #readBooks(): Promise<void> {
    const keys = ACCOUNTS.map((account) => this.#key(account));
    const texts = await this.#server.lrange(this.#key('entries'), 0, -1);
    this.#log.entries = texts.map((text) => JSON.parse(text) as Entry);
    this.#log.balances = balancesOf(ACCOUNTS, await this.#server.mget(keys));
    await this.#server.del(this.#key('entries'), ...keys);
    this.world.history.log(`applied ${this.#log.entries.map(({ id }) => `#${id}`).join(' ')}`);
  }
}
