/** A short semaphore stress test with the two main clients and every kind of fault. */
import { semaphoreStress } from '../suites/semaphore-stress.ts';
import { serverTarget } from '../suites/stress/targets.ts';

const ROUNDS = 12;
const CLIENTS = ['ioredis 6', 'node-redis 6', 'ioredis 6', 'node-redis 6'] as const;

semaphoreStress('ioredis 6 and node-redis 6', () => serverTarget(CLIENTS), ROUNDS);
