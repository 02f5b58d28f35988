import { ERRORS, type Locker } from '@tus/server';
import { AcquireTimeoutError, type Holdfast, type Lease } from 'holdfast';

const POLL_MS = 1_000;
const COOLDOWN_MS = POLL_MS + 4_000; // tus's lockDrainTimeout is 3 s
const WAIT_MS = COOLDOWN_MS + 40_000; // add more than ttlMs, to outlast a crash

export function tusLocker(holdfast: Holdfast, stopping: AbortSignal): Locker {
  return {
    newLock(id) {
      const upload = holdfast.lock(`upload:${id}`, {
        waitMs: WAIT_MS,
        cooldownMs: COOLDOWN_MS,
      });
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
