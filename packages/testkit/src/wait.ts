import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export interface EventuallyOptions {
  /** How long to wait, in ms. Default 15,000. */
  withinMs?: number;
  /** The polling interval, in ms. Default 20. */
  everyMs?: number;
  /** What the caller waits for, for the error message. */
  what?: string;
}

/**
 * Polls `fn` until it returns something truthy, and resolves with that.
 * After `withinMs` it rejects. The error contains the last value, or has the last error of `fn` as its
 * `cause`.
 */
export async function eventually<T>(
  fn: () => T | Promise<T>,
  { withinMs = 15_000, everyMs = 20, what = 'a condition' }: EventuallyOptions = {},
): Promise<NonNullable<T>> {
  const deadline = performance.now() + withinMs;
  for (;;) {
    // The last attempt starts after the deadline, so that a stall cannot fail the wait on a stale reading.
    const isLast = performance.now() >= deadline;
    const seen = await look(fn);
    if ('value' in seen && seen.value) return seen.value;
    if (isLast) throw timeoutError(what, withinMs, seen);
    await sleep(everyMs);
  }
}

type Seen<T> = { value: T } | { error: unknown };

async function look<T>(fn: () => T | Promise<T>): Promise<Seen<T>> {
  try {
    return { value: await fn() };
  } catch (error) {
    return { error };
  }
}

function timeoutError(what: string, withinMs: number, seen: Seen<unknown>): Error {
  const last = 'error' in seen ? `it threw: ${seen.error}` : `it returned: ${String(seen.value)}`;
  return new Error(`timed out after ${withinMs} ms waiting for: ${what}; on the last attempt, ${last}`, {
    cause: 'error' in seen ? seen.error : undefined,
  });
}

/**
 * Resolves when a signal is aborted. It may be aborted already: a short lease may end before a test listens.
 */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    signal.addEventListener('abort', () => resolve(), { once: true });
  });
}

/*
 * The ports are 12000 to 21999, and the bus port of a cluster node is 10000 higher. Both are below the range
 * from which the kernel takes the ports of outgoing connections. So no client can get the port of a server
 * while that is being restarted.
 */
const FIRST_PORT = 12_000;
const PORTS = 10_000;
const ALL_PORTS = { first: FIRST_PORT, count: PORTS };
const BUS_OFFSET = 10_000;
/** The highest `maxWorkers` in vitest.config.ts. */
const WORKERS = 4;
const allocated = new Set<number>();

/**
 * Each vitest worker has its own share of the ports. The port of a killed server looks free, so another
 * worker could otherwise take it before the restart.
 */
function ownPorts(): { first: number; count: number } {
  const id = Number(process.env.VITEST_POOL_ID);
  if (!id) return ALL_PORTS;
  const count = PORTS / WORKERS;
  return { first: FIRST_PORT + (id % WORKERS) * count, count };
}

/** A free port of 127.0.0.1; the port 10000 above it is free, too. Never returns the same port twice. */
export async function freePort(): Promise<number> {
  for (let attempt = 0; attempt < 200; attempt++) {
    // A soak test may use up its share.
    const { first, count } = attempt < 100 ? ownPorts() : ALL_PORTS;
    const port = first + Math.floor(Math.random() * count);
    if (allocated.has(port)) continue;
    // Before the probes, since a concurrent call may draw the same port.
    allocated.add(port);
    if ((await canListen(port)) && (await canListen(port + BUS_OFFSET))) return port;
  }
  throw new Error(`no free port found between ${FIRST_PORT} and ${FIRST_PORT + PORTS - 1}`);
}

/*
 * Closed ports have a range of their own, in which no test listens. Holding a port with a socket would not
 * keep servers away: Node and Redis bind with SO_REUSEADDR, so only a listening socket is in their way.
 */
const FIRST_CLOSED_PORT = 10_000;
const CLOSED_PORTS = FIRST_PORT - FIRST_CLOSED_PORT;

/** A port of 127.0.0.1 that refuses connections. Do not listen on it: other processes may have it, too. */
export async function closedPort(): Promise<number> {
  for (let attempt = 0; attempt < 200; attempt++) {
    const port = FIRST_CLOSED_PORT + Math.floor(Math.random() * CLOSED_PORTS);
    if (allocated.has(port)) continue;
    allocated.add(port);
    if (await canBind(port)) return port;
  }
  throw new Error(`no closed port found between ${FIRST_CLOSED_PORT} and ${FIRST_PORT - 1}`);
}

/** Binds an outgoing connection to the port. Even a brief listener could accept another client. */
async function canBind(localPort: number): Promise<boolean> {
  const peer = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(peer, 'listening');
  const { port } = peer.address() as AddressInfo;
  const socket = connect({ host: '127.0.0.1', port, localAddress: '127.0.0.1', localPort });
  const isBound = await once(socket, 'connect').then(
    () => true,
    () => false,
  );
  socket.destroy();
  peer.close();
  return isBound;
}

function canListen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
