/* Background tasks that never send a query without a permit. */
import type { Holdfast, SemaphoreLease } from 'holdfast';
import { CAP } from './protocol.ts';

const WAIT_MS = 60_000;

export class Tasks {
  /** The limit in the code. A change applies to the calls that pass it, unless an operator's limit overrides it. */
  limit = 1;
  private readonly database: string;
  private readonly holdfast: Holdfast;
  private readonly stopping = new AbortController();

  constructor({ database, holdfast }: { database: string; holdfast: Holdfast }) {
    this.database = database;
    this.holdfast = holdfast;
  }

  /** Until `stop()`. @returns how many queries they have sent */
  async run(count: number): Promise<number> {
    const sent = await Promise.all(Array.from({ length: count }, () => this.queryLoop()));
    return sent.reduce((sum, each) => sum + each, 0);
  }

  stop(): void {
    this.stopping.abort();
  }

  private async queryLoop(): Promise<number> {
    const { signal } = this.stopping;
    for (let sent = 0; ; sent++) {
      try {
        const options = { limit: this.limit, ttlMs: CAP.ttlMs, waitMs: WAIT_MS };
        await this.holdfast.semaphore(CAP.name, options).use((lease) => this.query(lease), { signal });
      } catch (error) {
        if (error === signal.reason) return sent; // the wait was cancelled; an in-flight query never is
        throw error;
      }
    }
  }

  private async query(lease: SemaphoreLease): Promise<void> {
    const headers = { 'x-permit': String(lease.fencingToken) };
    const response = await fetch(this.database, { method: 'POST', headers, signal: lease.signal });
    await response.text();
  }
}
