// unavailable.ts
import {
  AcquireTimeoutError,
  HoldfastError,
  LeaseLostError,
  QueueFullError,
} from 'holdfast';

export function isUnavailable(error: unknown): error is HoldfastError {
  if (!(error instanceof HoldfastError) || error instanceof LeaseLostError)
    return false;
  const isBusy =
    error instanceof AcquireTimeoutError || error instanceof QueueFullError;
  if (!isBusy) console.error(error); // an outage, or a shutdown
  return true;
}
