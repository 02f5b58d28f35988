import { type Holdfast, type Lease, NotAdoptedError } from 'holdfast';

/** Resumes a job's lease. A job that comes late or twice waits for the lock instead. */
export function adoptOrAcquire(
  holdfast: Holdfast,
  job: { name: string; lease: string },
): Promise<Lease> {
  return holdfast.adopt(job.lease).catch((error) => {
    if (!(error instanceof NotAdoptedError)) throw error;
    return holdfast.lock(job.name).acquire({ waitMs: Infinity }); // a timeout would drop the job
  });
}
