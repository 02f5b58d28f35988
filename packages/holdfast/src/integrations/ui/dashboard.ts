import { randomBytes } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Client } from '../../clients/client.ts';
import { recogniseClient } from '../../clients/recognise.ts';
import { argumentError } from '../../errors.ts';
import { Holdfast } from '../../holdfast.ts';
import { type HttpRequest, LOOPBACK } from './access.ts';
import { Details } from './details.ts';
import { fromFetch, fromNode, toFetch, toNode } from './http.ts';
import { checkClient } from './nodes.ts';
import { type HttpResponse, type Parts, respond } from './respond.ts';
import { Watch } from './watch.ts';

export interface DashboardOptions {
  /** The `prefix` that your programs pass to Holdfast. */
  readonly prefix?: string | undefined;
  /** Whether the dashboard has buttons to release locks. Default: false. */
  readonly release?: boolean | undefined;
  /**
   * The host names of the dashboard, without a port, e.g. `['admin.example.com']`. Requests with another host are refused. Default: `localhost`,
   * `127.0.0.1` and `[::1]`.
   */
  readonly hosts?: readonly string[] | undefined;
  /** Names the user of a request, for the audit log of forced releases that `holdfast show` prints. Default: "somebody". */
  readonly by?: ((request: { header(name: string): string | undefined }) => string) | undefined;
  /**
   * A secret of at least 16 characters that every change has to send. Default: a random one. Behind a load balancer, all processes need the
   * same one.
   */
  readonly token?: string | undefined;
  /**
   * With `everything`, reading needs the token, too; it goes after the `#` in the dashboard's address. For a dashboard that has no login of its
   * own. Default: `changes`.
   */
  readonly tokenFor?: 'changes' | 'everything' | undefined;
  /** Whether to watch the locks even while the dashboard is not open, for a history without gaps. Default: false. */
  readonly always?: boolean | undefined;
  /** The greatest number of locks that are shown. Default: 50,000. */
  readonly maxLocks?: number | undefined;
  /** The name of the server on the dashboard. Default: its address. */
  readonly title?: string | undefined;
}

const MAX_LOCKS = 50_000;

/**
 * A dashboard that shows who holds which lock, who waits, and for how long. It takes at most a hundredth of the server's time, and none from a
 * minute after the dashboard was closed.
 * @param client your own client, as for `new Holdfast`, of one server or a Cluster (but not a cluster client of GLIDE). It is never closed.
 * @throws TypeError or RangeError that names the wrong argument
 */
export function dashboard(client: unknown, options: DashboardOptions = {}): Dashboard {
  return new Dashboard(client, options);
}

export class Dashboard {
  /** The secret that every change has to send. */
  readonly token: string;
  readonly #parts: Parts;
  readonly #client: Client;
  readonly #holdfast: Holdfast;

  /** @internal */
  constructor(client: unknown, options: DashboardOptions) {
    checkClient(client);
    const { by = () => 'somebody', maxLocks = MAX_LOCKS, always = false, tokenFor = 'changes' } = options;
    const { hosts = LOOPBACK, release = false, token = randomBytes(24).toString('base64url') } = options;
    if (token.length < 16)
      throw argumentError('token: expected at least 16 characters that nobody can guess');
    this.token = token;
    this.#holdfast = new Holdfast(client, { prefix: options.prefix, label: 'holdfast ui' });
    this.#client = recogniseClient(client);
    const prefix = options.prefix === undefined ? '' : `${options.prefix}:`;
    const watch = new Watch(client, this.#client, { prefix, maxLocks, always });
    const context = { holdfast: this.#holdfast, client: this.#client, prefix, history: watch.history, by };
    const { host, port } = this.#client.endpoint ?? {};
    this.#parts = {
      rules: { hosts: hosts.map((one) => one.toLowerCase()), release, token, tokenFor },
      watch,
      details: new Details(context),
      title: options.title ?? (host === undefined ? 'Redis' : `${host}:${port ?? 6379}`),
    };
  }

  /** Handles every request that it gets. For Express, Fastify (call `reply.hijack()` first), API routes of Next's pages, and `node:http`. */
  readonly handler = (request: IncomingMessage, response: ServerResponse): void => {
    void this.#respond(fromNode(request)).then((reply) => toNode(reply, request, response));
  };

  /** The same for frameworks with `Request` and `Response`: route handlers of Next, Hono. */
  readonly fetch = async (request: Request): Promise<Response> =>
    toFetch(await this.#respond(fromFetch(request)), request);

  /** Stops watching the locks. Your client stays open. */
  async close(): Promise<void> {
    this.#parts.watch.close();
    await this.#holdfast.close();
    this.#client.detach();
  }

  async #respond(request: HttpRequest): Promise<HttpResponse> {
    return await respond(request, this.#parts);
  }
}
