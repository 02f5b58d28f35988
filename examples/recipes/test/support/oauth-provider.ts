/** An API whose only valid access token is the one that it has issued last. It counts the rotations. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

export class OAuthProvider implements Disposable {
  rotations = 0;
  /** While this is set, the replies to refreshes and to requests with an invalid token wait for the test. */
  holdsReplies = false;
  /** Answers every request with 401, as for a missing scope. */
  rejectsAll = false;
  readonly heldRefreshes: (() => void)[] = [];
  readonly heldRejections: (() => void)[] = [];
  private valid: string | undefined;
  private readonly server = createServer({ keepAliveTimeout: 600_000 }, ({ url, headers }, response) =>
    url === '/token' ? this.rotate(response) : this.serve(headers.authorization, response),
  );

  static async start(): Promise<OAuthProvider> {
    const provider = new OAuthProvider();
    await once(provider.server.listen(0, '127.0.0.1'), 'listening');
    return provider;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  revoke(): void {
    this.valid = undefined;
  }

  [Symbol.dispose](): void {
    this.server.close().closeAllConnections();
  }

  private rotate(response: ServerResponse): void {
    const token = `token ${++this.rotations}`;
    this.valid = token;
    this.reply(this.heldRefreshes, () => response.end(token));
  }

  private serve(token: string | undefined, response: ServerResponse): void {
    if (token === this.valid && !this.rejectsAll) response.end('contacts');
    else this.reply(this.heldRejections, () => response.writeHead(401).end('invalid_token'));
  }

  private reply(held: (() => void)[], send: () => void): void {
    if (this.holdsReplies) held.push(send);
    else send();
  }
}
