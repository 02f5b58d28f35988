/** Minimal types for packages that have none, do not export them, or are installed on demand. */
declare module 'redlock' {
  import type { Redis } from 'ioredis';

  export interface Settings {
    readonly retryCount: number;
    readonly retryDelay: number;
    readonly retryJitter: number;
  }

  export interface Lock {
    release(): Promise<unknown>;
  }

  export default class Redlock {
    constructor(clients: Iterable<Redis>, settings?: Partial<Settings>);
    acquire(resources: string[], durationMs: number, settings?: Partial<Settings>): Promise<Lock>;
    using<T>(resources: string[], durationMs: number, routine: () => Promise<T>): Promise<T>;
  }
}

declare module 'redlock4' {
  import type { Redis } from 'ioredis';
  import type { Settings } from 'redlock';

  export default class Redlock {
    constructor(clients: Iterable<Redis>, settings?: Partial<Settings>);
    lock(resource: string, ttlMs: number): Promise<{ unlock(): Promise<unknown> }>;
    on(event: 'clientError', listener: () => void): this;
  }
}

declare module 'redlock-universal' {
  import type { Redis } from 'ioredis';

  interface Adapter {
    readonly brand: unique symbol;
  }

  interface Settings {
    readonly key: string;
    readonly ttl: number;
    readonly retryAttempts?: number;
    readonly retryDelay?: number;
  }

  interface Lock {
    acquire(): Promise<{ readonly id: string }>;
    release(handle: { readonly id: string }): Promise<boolean>;
  }

  export const IoredisAdapter: new (client: Redis) => Adapter;
  export const NodeRedisAdapter: new (client: unknown) => Adapter;
  export function createLock(settings: Settings & { readonly adapter: Adapter }): Lock;
  export function createRedlock(settings: Settings & { readonly adapters: readonly Adapter[] }): Lock;
}
