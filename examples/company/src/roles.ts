/* One iteration of each role. This is the code to copy. */
import { setTimeout as sleep } from 'node:timers/promises';
import { sendReport } from '@holdfast/example-common/worker';
import { AcquireTimeoutError, type Holdfast, NotAdoptedError } from 'holdfast';
import { bankLimit, type Role, type WorkerEvent } from './protocol.ts';
import { work } from './work.ts';

export interface Job {
  readonly holdfast: Holdfast;
  readonly release: number;
  readonly isStopping: () => boolean;
}

function unlessTaken(error: unknown): void {
  if (!(error instanceof AcquireTimeoutError)) throw error;
}

const any = (count: number) => Math.floor(Math.random() * count);
/** A writer takes all of a document, a reader a part. */
const READER = { takes: 1, most: 100 };
const WRITER = { takes: 100, most: 100 };

export const ROUNDS: Readonly<Record<Exclude<Role, 'payments'>, (job: Job) => Promise<void>>> = {
  /** Takes an order and replies to its caller; the payment worker finishes under the same lease. */
  api: async ({ holdfast }) => {
    const lease = await holdfast.lock(`order:${any(40)}`).acquire();
    sendReport<WorkerEvent>({ is: 'order', lease: lease.detach({ ttlMs: 10_000 }) });
  },

  /** The same schedule on three machines: one of them runs, once a second. */
  nightly: async ({ holdfast }) => {
    const schedule = holdfast.lock('nightly', { minHoldMs: 1_000, waitMs: 0 });
    await schedule.use((lease) => work(lease, 3)).catch(unlessTaken);
  },

  /** Needs two tables at once. */
  reports: async ({ holdfast }) => {
    const first = any(3);
    const tables = [`table:${first}`, `table:${(first + 1) % 3}`];
    await holdfast.all(tables).use(({ leases }) => Promise.all(leases.map((lease) => work(lease, 3))));
  },

  documents: async ({ holdfast }) => {
    const document = holdfast.readWrite(`document:${any(3)}`);
    if (any(4) > 0) await document.read.use((lease) => work(lease, 2, READER));
    else await document.write.use((lease) => work(lease, 2, WRITER));
  },

  /** Leads until shutdown or until the lease is lost. */
  leader: async ({ holdfast, isStopping }) => {
    await holdfast.lock('leader').use(
      async (lease) => {
        while (!isStopping() && !lease.signal.aborted) await work(lease, 10);
      },
      { waitMs: 60_000 },
    );
  },
};

/** An order that an API process has taken. Queues deliver twice; each lease is adopted once. */
export async function pay({ holdfast, release }: Job, text: string): Promise<void> {
  try {
    await using order = await holdfast.adopt(text);
    const bank = holdfast.semaphore('bank', { limit: bankLimit(release), limitVersion: release });
    const most = Math.max(bankLimit(0), bankLimit(1));
    // `within`: a nested acquire is still allowed while this process drains.
    await bank.use((permit) => work(permit, 2, { takes: 1, most }), { within: order });
    await work(order, 1);
  } catch (error) {
    if (!(error instanceof NotAdoptedError)) throw error;
    sendReport<WorkerEvent>({ is: 'twice' });
  }
}

export const pause = (isBursting: boolean): Promise<void> => sleep(isBursting ? 5 : 100 + any(100));
