/** The controls, keyed by the name used in worker settings. */
import { blindDelete } from './blind-delete.ts';
import { clientClockSemaphore } from './client-clock-semaphore.ts';
import type { Control } from './control.ts';
import { counterFence } from './counter-fence.ts';
import { messageOnly } from './message-only.ts';
import { oneVote } from './one-vote.ts';
import { setnxExpire } from './setnx-expire.ts';

export const controls: Readonly<Record<string, Control>> = {
  blindDelete,
  setnxExpire,
  clientClockSemaphore,
  messageOnly,
  counterFence,
  oneVote,
};
