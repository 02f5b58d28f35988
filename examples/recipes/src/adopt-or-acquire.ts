import { type Holdfast, type Lease, NotAdoptedError } from 'holdfast';

/** Resumes a job's lease. A late or repeated job waits for the lock. */
export function adoptOrAcquire(
  holdfast: Holdfast,
  job: { name: string; lease: string },
): Promise<Lease> {
  return holdfast.adopt(job.lease).catch((error) => {
    if (!(error instanceof NotAdoptedError)) throw error;
    // A timeout would drop the job.
    return holdfast.lock(job.name).acquire({ waitMs: Infinity });
  });
}
