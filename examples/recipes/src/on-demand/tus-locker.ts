import { ERRORS, type Locker } from '@tus/server';
import { AcquireTimeoutError, type Holdfast, type Lease } from 'holdfast';

const POLL_MS = 1_000;
const WAIT_MS = 45_000; // outlasts a crash, even with a ttlMs of 30 s

export function tusLocker(holdfast: Holdfast, stopping: AbortSignal): Locker {
  return {
    newLock(id) {
      const upload = holdfast.lock(`upload:${id}`, { waitMs: WAIT_MS });
      const isWanted = async () =>
        Boolean((await holdfast.inspect(upload.name)).queueLength);
      let lease: Lease | undefined;
      let timer: NodeJS.Timeout | undefined;
      return {
        async lock(signal, requestRelease) {
          lease = await upload.acquire({ signal }).catch((error) => {
            throw signal.aborted || error instanceof AcquireTimeoutError
              ? ERRORS.ERR_LOCK_TIMEOUT
              : error;
          });
          timer = setInterval(async () => {
            if (
              stopping.aborted ||
              !lease?.isHeld ||
              (await isWanted().catch(() => false))
            )
              requestRelease();
          }, POLL_MS);
        },
        async unlock() {
          clearInterval(timer);
          await lease?.release().catch(console.error); // Holdfast retries it
        },
      };
    },
  };
}
