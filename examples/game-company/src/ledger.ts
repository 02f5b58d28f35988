/* The marketplace's per-account call counts, an independent check on the semaphore. */
import { ACCOUNTS, BLOCKED_MS, LIMIT } from './rules.ts';

/** One account's calls. */
class Counters {
  open = 0;
  mostOpen = 0;
  calls = 0;
  refused = 0;
  private blockedUntil = 0;

  /** @returns whether the call is within the rules */
  begin(now: number): boolean {
    this.calls++;
    this.open++;
    this.mostOpen = Math.max(this.mostOpen, this.open);
    if (this.open > LIMIT) this.blockedUntil = now + BLOCKED_MS;
    const admitted = now >= this.blockedUntil;
    if (!admitted) this.refused++;
    return admitted;
  }

  end(): void {
    this.open--;
  }
}

/** The counters for one scene. */
export class Ledger {
  readonly pages: readonly Counters[] = Array.from({ length: ACCOUNTS }, () => new Counters());
  /** Connections that broke before the response. */
  brokenOff = 0;

  /** Accounts are numbered from 1. */
  page(account: number): Counters {
    const page = this.pages[account - 1];
    if (!page) throw new Error(`there is no account ${account}`);
    return page;
  }

  get calls(): number {
    return this.pages.reduce((sum, { calls }) => sum + calls, 0);
  }

  get refused(): number {
    return this.pages.reduce((sum, { refused }) => sum + refused, 0);
  }

  /** One number per account. */
  get openNow(): number[] {
    return this.pages.map(({ open }) => open);
  }

  get mostAtOnce(): number[] {
    return this.pages.map(({ mostOpen }) => mostOpen);
  }
}
