/** Calls an API as fast as the semaphore lets it, until it is killed. */
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';

const [redisUrl, api, options] = process.argv.slice(2);
const calls = new Holdfast(new Redis(redisUrl), { prefix: false }).semaphore('api', JSON.parse(options));
for (;;) await calls.use(async () => (await fetch(api)).text(), { waitMs: 60_000 });
