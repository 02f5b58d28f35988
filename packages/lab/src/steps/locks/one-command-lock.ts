/** The lock of step 3: SET NX PX sets the lock and its expiry in one command. */
import { type Acquire, type LabLock, LEASE_S } from './lab-lock.ts';
import { releaseByScript } from './releases.ts';

const acquire: Acquire = async (actor, key, tries) => {
  const id = actor.id();
  for (let left = tries; left > 0; left--) {
    if ((await actor.send('SET', key, id, 'NX', 'PX', LEASE_S * 1000)) === 'OK') return id;
  }
  return undefined;
};

export const oneCommandLock: LabLock = { acquire, release: releaseByScript };
