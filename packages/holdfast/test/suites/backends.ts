/** Backends for the contract: clients of one kind on a server that all suites of a file share. */
import { afterAll } from 'vitest';
import { type RedisProcess, type ServerOptions, startServer } from '../../../testkit/src/index.ts';
import { Holdfast } from '../../src/index.ts';
import type { Backend } from './backend.ts';
import { type ClientName, clients, type Made } from './clients.ts';

/** Starts a resource on first use, and shuts it down after the last suite of the file. */
export function shared<T extends { shutdown(): Promise<unknown> }>(
  start: () => Promise<T>,
): () => Promise<T> {
  let started: Promise<T> | undefined;
  afterAll(async () => {
    await (await started)?.shutdown();
  });
  return () => {
    started ??= start();
    return started;
  };
}

export const sharedServer = (options: ServerOptions = {}): (() => Promise<RedisProcess>) =>
  shared(() => startServer(options));

/** Each instance gets its own client from `make`. All are closed together. */
export function backendOf(make: () => Promise<Made>): Backend {
  const made: Made[] = [];
  return {
    open: async (options) => {
      const one = await make();
      made.push(one);
      return new Holdfast(one.client, { prefix: false, ...options });
    },
    end: async () => void (await Promise.all(made.map((one) => one.end()))),
  };
}

export async function serverBackend(
  name: ClientName,
  running: Promise<RedisProcess>,
  clientOptions: object = {},
  password?: string,
): Promise<Backend> {
  const { port, tls } = await running;
  const address = { port, ...(password !== undefined && { password }), ...(tls && { ca: tls.ca }) };
  return backendOf(() => clients[name](address, clientOptions));
}
