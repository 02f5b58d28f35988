/* How the game company calls the marketplace. */
import { Agent, request } from 'node:http';

export class MarketplaceClient {
  private readonly agent = new Agent({ keepAlive: true });

  /** @param name sent as the User-Agent */
  constructor(
    private readonly port: number,
    private readonly name: string,
  ) {}

  /** Posts one offer for an account. Resolves with false on a 429. */
  offer(account: number, signal?: AbortSignal): Promise<boolean> {
    const { agent, port } = this;
    const path = `/accounts/${account}/offers`;
    const headers = { 'user-agent': this.name };
    const options = { host: '127.0.0.1', port, path, method: 'POST', headers, agent, signal };
    return new Promise((resolve, reject) => {
      const call = request(options, (response) => {
        const { statusCode } = response;
        const strange = new Error(`the marketplace returned ${statusCode}`);
        const settle = () =>
          statusCode === 200 || statusCode === 429 ? resolve(statusCode === 200) : reject(strange);
        response.on('error', reject).on('end', settle).resume();
      });
      call.on('error', reject).end();
    });
  }
}
