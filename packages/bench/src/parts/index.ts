import type { Part } from '../part.ts';
import { accounts, arrivals, zipf } from './arrivals.ts';
import { dropIns } from './drop-ins.ts';
import { growth } from './growth.ts';
import { handOff } from './hand-off.ts';
import { hotLock, tightLoop } from './tight-loop.ts';
import { market } from './market/market.ts';
import { overload } from './overload/overload.ts';
import { quorum } from './quorum.ts';
import { recovery } from './recovery.ts';
import { semaphore } from './semaphore.ts';
import { singleFlight } from './single-flight.ts';
import { otherClients, uncontended } from './uncontended.ts';
import { weight } from './weight.ts';

/** These measure all targets, and everything in docs/internals/benchmarks.md. */
export const defaultParts: readonly Part[] = [
  uncontended,
  arrivals,
  zipf,
  accounts,
  overload,
  market,
  singleFlight,
  tightLoop,
  weight,
];

export const parts: readonly Part[] = [
  ...defaultParts,
  otherClients,
  hotLock,
  handOff,
  growth,
  recovery,
  semaphore,
  quorum,
  dropIns,
];

export const PART_IDS: readonly string[] = parts.map(({ id }) => id);
