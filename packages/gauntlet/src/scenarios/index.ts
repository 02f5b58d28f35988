/** All scenarios, in execution order. */
import { abort } from './abort.ts';
import { aftermath } from './aftermath.ts';
import { blocked } from './blocked.ts';
import { calm } from './calm.ts';
import { clocks } from './clocks.ts';
import { cluster } from './cluster.ts';
import { congestion } from './congestion.ts';
import { connections } from './connections.ts';
import { controls } from './controls.ts';
import { deployments } from './deployments.ts';
import { leader } from './leader.ts';
import { limits } from './limits.ts';
import { overload } from './overload.ts';
import { probes } from './probes.ts';
import { processes } from './processes.ts';
import { quorum } from './quorum.ts';
import { quorumSemaphores } from './quorum-semaphores.ts';
import { refusals } from './refusals.ts';
import { restarts } from './restarts.ts';
import { rollingRestart } from './rolling-restart.ts';
import type { Scenario } from './scenario.ts';
import { semaphores } from './semaphores.ts';
import { sentinel } from './sentinel.ts';
import { severalLocks } from './several.ts';
import { soak } from './soak.ts';
import { stalls } from './stalls.ts';
import { stopping } from './stopping.ts';
import { tidy } from './tidy.ts';
import { transfers } from './transfers.ts';
import { versions } from './versions.ts';

export const scenarios: readonly Scenario[] = [
  calm,
  processes,
  semaphores,
  limits,
  deployments,
  blocked,
  connections,
  stalls,
  stopping,
  aftermath,
  abort,
  overload,
  congestion,
  severalLocks,
  transfers,
  leader,
  tidy,
  restarts,
  sentinel,
  cluster,
  refusals,
  clocks,
  quorum,
  quorumSemaphores,
  rollingRestart,
  soak,
  versions,
  probes,
  controls,
];
