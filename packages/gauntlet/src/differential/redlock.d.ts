/** The `exports` of redlock omit its type declarations. */
declare module 'redlock' {
  import type { Redis } from 'ioredis';

  export default class Redlock {
    constructor(clients: Iterable<Redis>, settings: { readonly retryCount: number });
    using(
      names: string[],
      ttlMs: number,
      settings: { readonly automaticExtensionThreshold: number },
      work: (signal: AbortSignal) => Promise<void>,
    ): Promise<void>;
  }
}
