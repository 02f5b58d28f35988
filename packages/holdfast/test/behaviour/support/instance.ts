/** One "process" of the tests: a Holdfast instance with a client of its own. */
import { Redis, type RedisOptions } from 'ioredis';
import { Redis as Redis5 } from 'ioredis5';
import { createClient, type RedisClientOptions } from 'redis';
import { Holdfast, type HoldfastOptions } from '../../../src/index.ts';
import { type Address, type ClientName, clients, reusingClientClass } from '../../suites/clients.ts';
import { glide } from '../../suites/glide.ts';
import { PATIENT } from '../../suites/timeouts.ts';

export interface Instance<Client = object> extends AsyncDisposable {
  readonly holdfast: Holdfast;
  readonly client: Client;
  /** Closes only the client. */
  end(): Promise<void>;
}

/** The two clients with which most tests run. */
export const KINDS = ['ioredis 6', 'node-redis 6'] as const satisfies readonly ClientName[];

/** Opens an instance with a connected client, and with timeouts that outlast a busy machine. */
export async function open(
  where: number | Address,
  {
    kind = 'ioredis 6',
    client = {},
    ...options
  }: Partial<HoldfastOptions> & { kind?: ClientName; client?: object } = {},
): Promise<Instance> {
  const address = typeof where === 'number' ? { port: where } : where;
  return instanceOf(await clients[kind](address, client), { ...PATIENT, ...options });
}

export function instanceOf<Client extends object>(
  { client, end }: { readonly client: Client; end(): unknown },
  options?: Partial<HoldfastOptions>,
): Instance<Client> {
  const holdfast = new Holdfast(client, { prefix: false, ...options });
  const endClient = async () => void (await end());
  return {
    holdfast,
    client,
    end: endClient,
    async [Symbol.asyncDispose]() {
      await holdfast.close();
      await endClient();
    },
  };
}

/** Does not wait for the server, which may be unresponsive or down. */
export function ioredis(
  port: number,
  options?: Partial<HoldfastOptions>,
  clientOptions: Omit<RedisOptions, 'replyMapping'> = {},
): Instance<Redis> {
  const client = new Redis({ host: '127.0.0.1', port, ...clientOptions });
  client.on('error', () => {});
  return instanceOf({ client, end: () => client.disconnect() }, options);
}

function ioredis5(port: number, options?: Partial<HoldfastOptions>): Instance<Redis5> {
  const client = new Redis5({ host: '127.0.0.1', port });
  client.on('error', () => {});
  return instanceOf({ client, end: () => client.disconnect() }, options);
}

/** Does not wait for the server, which may be unresponsive or down. */
export function nodeRedis(
  port: number,
  options?: Partial<HoldfastOptions>,
  clientOptions: RedisClientOptions = {},
) {
  const socket = reusingClientClass({ host: '127.0.0.1', port });
  const client = createClient({ socket, ...clientOptions });
  client.on('error', () => {});
  // Its commands wait for the connection; a failure is the test's subject or shows in them.
  client.connect().catch(() => {});
  return instanceOf({ client, end: () => client.isOpen && client.destroy() }, options);
}

async function viaGlide(port: number, options?: Partial<HoldfastOptions>): Promise<Instance> {
  // Its default timeout of 250 ms would fire before any late reply arrives.
  const patient = { lazyConnect: true, requestTimeout: 5_000 };
  return instanceOf(await clients.GLIDE({ port }, patient), options);
}

/**
 * Clients that behave differently while a server is unresponsive or down. None of them waits for the
 * connection.
 */
export const UNCONNECTED: readonly {
  readonly name: string;
  open(port: number, options?: Partial<HoldfastOptions>): Instance | Promise<Instance>;
}[] = [
  { name: 'ioredis', open: ioredis },
  { name: 'ioredis 5', open: ioredis5 },
  { name: 'node-redis', open: nodeRedis },
  ...(glide ? [{ name: 'GLIDE', open: viaGlide }] : []),
];

/** Several processes' worth of instances, of both clients, closed together. */
export function several(port: number, count: number) {
  const all = Array.from(
    { length: count },
    (_, i): Instance => (i % 2 ? nodeRedis(port, PATIENT) : ioredis(port, PATIENT)),
  );
  return {
    all,
    async [Symbol.asyncDispose]() {
      await Promise.all(all.map((one) => one[Symbol.asyncDispose]()));
    },
  };
}
