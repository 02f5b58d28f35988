// node callers.mjs EXAMPLE PORT COUNT: calls `run` that many times at once. Prints `in` when a call starts its
// work, and `out` when it ends without. The work lasts until stdin ends.
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { Redis } from 'ioredis';

const [file, port, count] = process.argv.slice(2);
const { run } = await import(pathToFileURL(file));
const ended = text(process.stdin);

async function call() {
  const redis = new Redis(Number(port), '127.0.0.1');
  let worked = false;
  await run(redis, async () => {
    if (!worked) console.log('in');
    worked = true;
    await ended;
  });
  if (!worked) console.log('out');
  await redis.quit();
}

await Promise.all(Array.from({ length: Number(count) }, call));
