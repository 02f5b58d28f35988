/** Which cases of a matrix run in which tier. */

export interface Tier {
  readonly tags: string[];
}

export const extendedUnless = (quick: boolean): Tier => ({ tags: quick ? [] : ['extended'] });

export const NIGHTLY: Tier = { tags: ['nightly'] };

/** For the tests of a nightly suite that run on every change. */
export const SAMPLE: Tier = { tags: ['sample'] };

export const nightlyUnless = (onEveryChange: boolean): Tier => ({ tags: onEveryChange ? [] : ['nightly'] });

const MAIN_CLIENTS = ['ioredis 6', 'node-redis 6', 'node-redis 6 RESP3'];

/** `npm test` covers the two main clients with their default options. */
export const tierOf = (client: string): Tier => extendedUnless(MAIN_CLIENTS.includes(client));

/** Like `tierOf`, but the other clients run only the suite's samples on every change. */
export const sampledTierOf = (client: string): Tier => nightlyUnless(MAIN_CLIENTS.includes(client));
