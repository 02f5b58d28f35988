/** No protection at all. It shows that the final audit can fail, and is never part of the table. */
import type { Mutex } from './locked.ts';

export const noLock: Mutex = {
  acquire: async () => async () => {},
  close: async () => {},
};
