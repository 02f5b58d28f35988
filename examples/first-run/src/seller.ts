/* The worker logic, shared by child processes and in-memory tasks. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Holdfast } from 'holdfast';
import type { Command, Round, WorkerEvent } from './protocol.ts';
import type { Shop } from './shop.ts';

/** Short, so that a crashed holder's lock expires quickly. A live one renews its lease in the background. */
export const TTL_MS = 1_500;
const THINK_MS = { min: 2, max: 5 };

export interface SellerContext {
  name: string;
  holdfast: Holdfast;
  shop: Shop;
  /** Resolves once the report is sent. */
  sendReport(event: WorkerEvent): Promise<void>;
}

export class Seller {
  private readonly context: SellerContext;
  /** Whether the last acquire was a hand-off from the previous holder. */
  private handedOff = false;

  constructor(context: SellerContext) {
    this.context = context;
    context.holdfast.on('acquired', (event) => {
      this.handedOff = event.handedOff;
    });
  }

  async handle(command: Command): Promise<void> {
    if (command.do === 'sell') await this.sell(command.round);
    else if (command.do === 'hold') await this.hold(command.forMs);
    else await this.write(command.busyMs);
    await this.context.sendReport({ is: 'done' });
  }

  private async sell(round: Round): Promise<void> {
    const sellNext = round === 'with-lock' ? this.sellWithLock : this.sellOne;
    while (await sellNext.call(this, round));
  }

  /** A naive read-modify-write. Returns false when sold out. */
  private async sellOne(round: Round): Promise<boolean> {
    const { shop, name, sendReport } = this.context;
    const stock = await shop.readStock(round);
    if (stock <= 0) return false;
    await sleep(THINK_MS.min + Math.random() * (THINK_MS.max - THINK_MS.min));
    await shop.writeStock(round, stock - 1);
    await shop.recordSale(round, name);
    void sendReport({ is: 'sold', stockLeft: stock - 1 });
    return true;
  }

  /** The same sale, with the lock around it. */
  private async sellWithLock(round: Round): Promise<boolean> {
    const { holdfast, sendReport } = this.context;
    const lock = holdfast.lock('stock', { ttlMs: TTL_MS });
    void sendReport({ is: 'waiting' });
    return lock.use(async (lease) => {
      const { fencingToken: token } = lease;
      void sendReport({ is: 'holds', token, handedOff: this.handedOff, leftMs: lease.remainingMs() });
      const sold = await this.sellOne(round);
      void sendReport({ is: 'releases', token });
      return sold;
    });
  }

  private async hold(forMs: number): Promise<void> {
    const { holdfast, sendReport } = this.context;
    const lock = holdfast.lock('desk', { ttlMs: TTL_MS });
    void sendReport({ is: 'waiting' });
    await lock.use(async (lease) => {
      const { fencingToken: token } = lease;
      void sendReport({ is: 'holds', token, handedOff: this.handedOff, leftMs: lease.remainingMs() });
      await sleep(forMs);
      void sendReport({ is: 'releases', token });
    });
  }

  /** Writes with the fencing token, deliberately without rechecking the lease. */
  private async write(busyMs: number): Promise<void> {
    const { holdfast, shop, name, sendReport } = this.context;
    const lock = holdfast.lock('till', { ttlMs: TTL_MS });
    void sendReport({ is: 'waiting' });
    const lease = await lock.acquire();
    const { fencingToken: token } = lease;
    await sendReport({ is: 'holds', token, handedOff: this.handedOff, leftMs: lease.remainingMs() });
    blockThread(busyMs);
    const { accepted, highest } = await shop.fencedWrite(token, name);
    void sendReport({ is: 'wrote', token, accepted, highest, lost: lease.lost?.reason });
    void sendReport({ is: 'released', outcome: await lease.release() });
  }
}

/** Simulates a long computation or a VM pause: no timer fires meanwhile, and no signal handler runs. */
function blockThread(ms: number): void {
  if (ms > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
