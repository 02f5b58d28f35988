/** Overload: far more callers than one name can serve, each of which gives up soon. */
import type { Patience } from '../worker/settings.ts';
import type { Fault } from './fault.ts';

/** Above a second, after which a waiter may get an offer instead of a grant. */
const PATIENCE_MS = 1_200;
const SPIKE_MS = 4_800;
/** About five times what a lock serves over a round trip of 40 ms. */
const PER_SECOND = 100;

/** How long a name may take to return to normal after the last caller of a spike has left. */
export const RECOVERY_MS = 1_000;
/** For how long it is observed after that. */
export const AFTERMATH_MS = 2_000;

/** The callers all ask for the first name of the run. */
function spike(by: Patience['by'], what: string): Fault {
  return {
    what,
    graceMs: () => RECOVERY_MS,
    exclusive: true,
    quietMs: RECOVERY_MS + AFTERMATH_MS,
    async inject({ pool, names: [name] }, random) {
      if (name === undefined) return undefined;
      const patience = { by, ms: PATIENCE_MS };
      const seed = random.below(1e9);
      const hit = await pool.spike({ name, patience, perSecond: PER_SECOND, forMs: SPIKE_MS, seed });
      return hit ? {} : undefined;
    },
  };
}

export const spikeWithWaitMs = spike('waitMs', 'spike of callers that give up by waitMs');
export const spikeWithSignal = spike('signal', 'spike of callers that give up by a signal');
