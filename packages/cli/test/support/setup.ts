/** Runs before each test file. A hook in `cli.ts` would reach only the first of those that share a worker. */
import { afterAll } from 'vitest';
import { killLeftovers } from './leftovers.ts';

afterAll(killLeftovers);
