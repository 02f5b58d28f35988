/** Gives a lease of a semaphore or read-write lock to another process. Both store their leases in the same way, in a sorted set. */

import { scripts } from '../../lua/generated-all.ts';
import { valueParts } from '../../protocol/holder-id.ts';
import {
  type AcquireReply,
  type AcquireRequest,
  type CallLimits,
  type GrantedReply,
  type HandedOver,
  isGrant,
  type ReleaseReply,
} from '../store.ts';
import type { Script } from './batcher.ts';
import { grantedReply, texts } from './replies.ts';

/** Runs a script on the key of the leases. */
export type Run = (
  script: Script,
  args: readonly string[],
  limits: CallLimits,
  late?: (raw: unknown) => void,
) => Promise<unknown>;

/** @param what the number of permits, or the letter of the mode */
export async function adoptShared(
  run: Run,
  what: string,
  from: HandedOver,
  { holderId, ttlMs }: AcquireRequest,
  limits: CallLimits,
  late: (grant: GrantedReply) => void,
): Promise<AcquireReply> {
  const [before, token = ''] = valueParts(from.value);
  const lateGrant = (raw: unknown) => {
    const reply = adoptReply(texts(raw));
    if (isGrant(reply)) late(reply);
  };
  const args = [before, token, what, holderId, '', String(ttlMs)];
  return adoptReply(texts(await run(scripts.adoptShared, args, limits, lateGrant)));
}

export async function unadoptShared(
  run: Run,
  what: string,
  from: HandedOver,
  value: string,
  limits: CallLimits,
): Promise<ReleaseReply> {
  const [before, tokenBefore = ''] = valueParts(from.value);
  const [holderId, token = ''] = valueParts(value);
  const args = [holderId, token, what, before, tokenBefore, ''];
  const [status] = texts(await run(scripts.adoptShared, args, limits));
  return status === 'gone' ? 'expired' : 'released';
}

function adoptReply([status = '', ...rest]: readonly string[]): AcquireReply {
  if (status === 'granted' || status === 'yours') return grantedReply(status, rest);
  return { status: 'busy', remainingMs: -1, foreign: false };
}
