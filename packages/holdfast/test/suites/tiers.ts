/** Which cases of a matrix run in which tier. */

export interface Tier {
  readonly tags: string[];
}

export const extendedUnless = (quick: boolean): Tier => ({ tags: quick ? [] : ['extended'] });

/** For a matrix in an extended file. */
export const nightlyUnless = (onEveryChange: boolean): Tier => ({ tags: onEveryChange ? [] : ['nightly'] });

const MAIN_CLIENTS = ['ioredis 6', 'node-redis 6', 'node-redis 6 RESP3'];

/** `npm test` covers the two main clients with their default options. */
export const tierOf = (client: string): Tier => extendedUnless(MAIN_CLIENTS.includes(client));
