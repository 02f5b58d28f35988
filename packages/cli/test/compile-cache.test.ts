/** The command keeps its compiled code in the user's own cache folder. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { folder, run } from './support/cli.ts';

const cache = folder();
const version = (XDG_CACHE_HOME: string) => run('', ['--version'], { env: { XDG_CACHE_HOME } });

test('a start fills the cache', async () => {
  await version(cache);
  expect(readdirSync(join(cache, 'holdfast'), { recursive: true }).length).toBeGreaterThan(1);
});

test('a cache that cannot be written changes nothing', async () => {
  expect(await version('/dev/null')).toEqual(await version(cache));
});
