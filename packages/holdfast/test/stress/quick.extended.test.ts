/** A short semaphore stress test with the two main clients and every kind of fault. */
import { semaphoreStress } from '../suites/semaphore-stress.ts';
import { serverTarget } from '../suites/stress/targets.ts';

const ROUNDS = 12;
const CLIENTS = ['ioredis 5', 'node-redis 6', 'ioredis 5', 'node-redis 6'] as const;

semaphoreStress('ioredis 5 and node-redis 6', () => serverTarget(CLIENTS), ROUNDS);
