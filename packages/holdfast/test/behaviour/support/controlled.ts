/** A clock that only the test moves, and clients of a real server whose script calls it can hold back. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, onTestFinished, vi } from 'vitest';
import { type RedisProcess, startServers } from '../../../../testkit/src/index.ts';
import { type Command, fromIoredis, Holdfast, type HoldfastOptions } from '../../../src/index.ts';
import { scripts } from '../../../src/lua/generated-all.ts';
import { ALL_FORMS, isFormOf } from '../../suites/script-forms.ts';

/** Keys expire in real time, so this outlasts any test. */
export const TTL = 600_000;
/** The validity of such a lease: a thousandth and 1 ms less. */
export const VALID = 599_399;
/** The longest chain of commands that one reply causes, with room to spare. */
const IDLE_ROUND_TRIPS = 4;

type ScriptName = keyof typeof scripts;

export interface HeldCall {
  readonly args: readonly string[];
  /** Lets the server run it, and keeps the reply back. */
  run(): Promise<unknown>;
  /** Delivers the reply, after running it if necessary. */
  reply(): Promise<void>;
  fail(message: string): void;
}

/** Starts servers for the calling file. They know all scripts, so each call is one command. */
export function serversForFile(count = 1): (index?: number) => RedisProcess {
  let servers: RedisProcess[] = [];
  beforeAll(async () => {
    servers = await startServers(count, {});
    const load = (server: RedisProcess) =>
      ALL_FORMS.map(({ body }) => server.command('SCRIPT', 'LOAD', body));
    await Promise.all(servers.flatMap(load));
  });
  afterAll(() => Promise.all(servers.map((server) => server.shutdown())));
  return (index = 0) => servers[index] as RedisProcess;
}

/** Stops `setTimeout` and `performance.now()` until the test ends. Call it before creating instances. */
export function stoppedClock() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  const timersNow = performance.now.bind(performance);
  let blockedMs = 0;
  const now = vi.spyOn(performance, 'now').mockImplementation(() => timersNow() + blockedMs);
  onTestFinished(() => {
    now.mockRestore();
    vi.useRealTimers();
  });
  return {
    /** Lets time pass, and fires the timers. */
    advance: (ms: number) => void vi.advanceTimersByTime(ms),
    /** Lets time pass as if the event loop were blocked: no timer fires. */
    block(ms: number): void {
      blockedMs += ms;
    },
  };
}

async function connect({ port }: RedisProcess) {
  const redis = new Redis({ host: '127.0.0.1', port });
  await redis.ping();
  const real = fromIoredis(redis);
  const sent: Command[] = [];
  const traps: { name: ScriptName; caught(call: HeldCall): void }[] = [];
  const held: HeldCall[] = [];
  let drops = 0;
  const calls = (name: ScriptName, { head = [] }: Command) => isFormOf(scripts[name], head[0]);
  const send = (command: Command) => {
    sent.push(command);
    const index = traps.findIndex(({ name }) => calls(name, command));
    if (index < 0) return real.send(command);
    return new Promise((resolve, reject) => {
      let ran: Promise<unknown> | undefined;
      const run = () => (ran ??= real.send(command));
      const reply = () => run().then(resolve, reject);
      const call = { args: command.tail ?? [], run, reply, fail: (text: string) => reject(new Error(text)) };
      held.push(call);
      traps.splice(index, 1)[0]?.caught(call);
    });
  };
  return {
    client: Object.create(real, { send: { value: send }, drops: { get: () => drops } }),
    /** Holds back the next call of that script. */
    hold: (name: ScriptName) => new Promise<HeldCall>((caught) => traps.push({ name, caught })),
    /** The arguments of each call of that script so far. */
    sent: (name: ScriptName) => sent.filter((command) => calls(name, command)).map(({ tail }) => tail),
    /** Reports a reconnect, as an adapter does. */
    reconnected: () => void drops++,
    ping: () => redis.ping(),
    stopHolding(): void {
      traps.length = 0;
      for (const call of held) call.fail('ERR the test is over');
    },
    end: () => redis.disconnect(),
  };
}

export type Wire = Awaited<ReturnType<typeof connect>>;

/** An instance on one server or on a quorum, which is closed when the test ends. */
export async function controlled(on: RedisProcess | RedisProcess[], options?: Partial<HoldfastOptions>) {
  const wires = await Promise.all([on].flat().map(connect));
  const wire = wires[0] as Wire;
  const clients = Array.isArray(on) ? wires.map(({ client }) => client) : wire.client;
  const holdfast = new Holdfast(clients, {
    prefix: false,
    ttlMs: TTL,
    waitMs: 10 * TTL,
    commandTimeoutMs: TTL,
    ...options,
  });
  holdfast.on('warning', () => {});
  onTestFinished(async () => {
    for (const one of wires) one.stopHolding();
    await holdfast.close();
    for (const one of wires) one.end();
  });
  /** Resolves when the commands in flight, and those that their replies cause, have been handled. */
  const idle = async () => {
    for (let i = 0; i < IDLE_ROUND_TRIPS; i++) {
      await new Promise(setImmediate);
      await Promise.all(wires.map((one) => one.ping()));
    }
  };
  return { holdfast, wire, wires, idle };
}
