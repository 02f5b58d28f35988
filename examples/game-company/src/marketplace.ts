/*
 * The marketplace: a third-party HTTP API. It allows five calls at once per account, and counts them
 * itself. A sixth call is refused with 429 "account blocked", and so is every call of the next 100 ms.
 *
 * Every open call counts, a refused one as well: refusing takes as long as working. So the count shows how
 * many really called at once. A call whose connection breaks counts until its work is done: the API does not
 * cancel it. That is the harder rule for the semaphore, since a dead process's calls go on without it.
 */
import { EventEmitter, once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Ledger } from './ledger.ts';
import { between, CALL_MS } from './rules.ts';

export class Marketplace {
  /** The current scene's. */
  ledger = new Ledger();
  private readonly server = createServer((request, response) => void this.answer(request, response));
  private readonly arrivals = new EventEmitter();

  private constructor() {
    // Longer than any pause between two calls: a connection must not be closed while a call is in flight.
    this.server.keepAliveTimeout = 60_000;
  }

  static async open(): Promise<Marketplace> {
    const marketplace = new Marketplace();
    await once(marketplace.server.listen(0, '127.0.0.1'), 'listening');
    return marketplace;
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  resetLedger(): Ledger {
    this.ledger = new Ledger();
    return this.ledger;
  }

  /** Resolves when the next call of that client arrives, before it is answered. */
  async nextCallFrom(client: string, signal: AbortSignal): Promise<void> {
    await once(this.arrivals, `call from ${client}`, { signal });
  }

  async close(): Promise<void> {
    const closed = once(this.server, 'close');
    this.server.close();
    this.server.closeAllConnections();
    await closed;
  }

  private async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { ledger } = this;
    const account = Number(/^\/accounts\/(\d+)\/offers$/.exec(request.url ?? '')?.[1]);
    if (!ledger.pages[account - 1]) return void response.writeHead(404).end();
    response.once('close', () => {
      if (!response.writableEnded) ledger.brokenOff++;
    });
    const admitted = ledger.page(account).begin(performance.now());
    this.arrivals.emit(`call from ${request.headers['user-agent']}`);
    await sleep(between(CALL_MS));
    // Decrement before responding, so that the caller can safely reuse its permit.
    ledger.page(account).end();
    if (response.destroyed) return;
    response.writeHead(admitted ? 200 : 429).end(admitted ? 'offered' : 'account blocked');
  }
}
