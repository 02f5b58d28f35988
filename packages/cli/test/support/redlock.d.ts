/** redlock 5 omits its types from `exports`, so declare the subset that the tests use. */
declare module 'redlock' {
  import type { Redis } from 'ioredis';

  export default class Redlock {
    constructor(clients: Iterable<Redis>);
    acquire(resources: string[], durationMs: number): Promise<unknown>;
  }
}
