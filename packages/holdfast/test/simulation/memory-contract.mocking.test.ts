/** The contract in memory and in simulated time. `contract/memory.test.ts` runs it in real time. */
import { aroundAll, vi } from 'vitest';
import { abortAfter, inSimulatedTime } from '../model/time.ts';
import { contract } from '../suites/contract.ts';
import { memoryBackend } from '../suites/memory-backend.ts';

// `eventually` and `AbortSignal.timeout` would wait in real time, while the simulated clock races on.
vi.mock('node:timers/promises', async (original) => ({
  ...(await original()),
  setTimeout: (ms: number) => new Promise((resolve) => setTimeout(resolve, ms)),
}));
vi.spyOn(AbortSignal, 'timeout').mockImplementation(abortAfter);

aroundAll((runTests) =>
  inSimulatedTime(() => {
    // As in real time, no two events have the same time, so the contract can tell which came first.
    const simulatedNow = performance.now.bind(performance);
    let last = 0;
    // Not a spy, which would record every call.
    performance.now = () => (last = Math.max(last + 0.001, simulatedNow()));
    return runTests();
  }),
);

contract('in memory', memoryBackend);
