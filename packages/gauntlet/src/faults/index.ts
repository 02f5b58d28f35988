/** The faults, keyed by the name used in schedules. */
import type { Fault } from './fault.ts';
import {
  delay,
  delayHolderRequests,
  halfOpen,
  isolateHolders,
  loseHolderReplies,
  loseReplies,
  partitionHolder,
  reset,
} from './network.ts';
import { killHolder, killWaiter, redeployHolder, stopHolder } from './processes.ts';
import { clockBack, clockForward, noPermission, outOfMemory, readOnly } from './refusals.ts';
import { nodeDown, restartWithData, restartWithoutData, restoreOlder } from './restarts.ts';
import {
  flushAll,
  flushScripts,
  killConnections,
  killSubscriptions,
  loseQueues,
  noMessages,
  pauseClients,
  stopNode,
  stopServer,
} from './server.ts';
import { spikeWithSignal, spikeWithWaitMs } from './spikes.ts';
import { stallProcess, stallRequests, stallServer } from './stalls.ts';

export const faults = {
  killHolder,
  killWaiter,
  stopHolder,
  redeployHolder,
  killConnections,
  killSubscriptions,
  noMessages,
  loseQueues,
  pauseClients,
  flushScripts,
  stopServer,
  flushAll,
  loseReplies,
  loseHolderReplies,
  halfOpen,
  partitionHolder,
  isolateHolders,
  delay,
  delayHolderRequests,
  reset,
  restartWithData,
  restartWithoutData,
  restoreOlder,
  outOfMemory,
  readOnly,
  noPermission,
  clockForward,
  clockBack,
  stopNode,
  nodeDown,
  stallRequests,
  stallServer,
  stallProcess,
  spikeWithWaitMs,
  spikeWithSignal,
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof faults;
