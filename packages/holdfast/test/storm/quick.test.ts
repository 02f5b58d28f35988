/** A short semaphore storm with the two main clients and every kind of fault. */
import { semaphoreStorm } from '../suites/semaphore-storm.ts';
import { serverPlace } from '../suites/storm/places.ts';

const ROUNDS = 12;
const CLIENTS = ['ioredis 5', 'node-redis 6', 'ioredis 5', 'node-redis 6'] as const;

semaphoreStorm('ioredis 5 and node-redis 6', () => serverPlace(CLIENTS), ROUNDS);
