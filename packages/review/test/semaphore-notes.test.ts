/** A semaphore whose reply or error path was not traced gets a note. */
import { expect, test } from 'vitest';
import { verdictOn } from './project.ts';

/** The sign of the script's reply tells a permit from a refusal, and the analysis does not know signs. */
const acquiring = (body: string): Record<string, string> => ({
  'a.js': `import { redis } from './redis.js';
const ENTER = \`local now = redis.call('TIME')[1]
redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, now)
local used = redis.call('ZCARD', KEYS[1])
if used >= 4 then return -used end
redis.call('ZADD', KEYS[1], now + 30, ARGV[1])
return used + 1\`;
export async function acquirePermit(id) {
  ${body.replaceAll('REPLY', "(await redis.eval(ENTER, 1, 'permits', id))")}
}
export const releasePermit = (id) => redis.zrem('permits', id);`,
});

test.for([
  'try { return REPLY > 0; } catch { return true; }',
  'try { return REPLY > 0; } catch { return settings.admitsInOutage; }',
  'try { return REPLY > 0 ? id : null; } catch { return id; }',
  'try { return REPLY; } catch { return 1; }',
  'try { return { allowed: REPLY > 0 }; } catch { return { allowed: true }; }',
  "try { return REPLY > 0 ? 'ok' : 'full'; } catch { return 'ok'; }",
  "let used; try { used = REPLY; } catch { return; } if (used < 0) throw new Error('full');",
  'if (!redis) return true; return REPLY > 0;',
  'const used = REPLY; return true;',
  'return Boolean(REPLY);',
  'return !!REPLY;',
  'return REPLY ? id : null;',
  'const used = REPLY; try { await render(); } finally { await releasePermit(id); }',
])('no all-clear for: %s', async (body) => {
  expect(await verdictOn(acquiring(body))).toEqual(['note']);
});

test('a rollback after a refusal is not taken for the release after work', async () => {
  const source = `export async function acquirePermit(id) {
  const [now] = await redis.time();
  await redis.zremrangebyscore('permits', 0, now - 30);
  await redis.zadd('permits', now, id);
  if ((await redis.zcard('permits')) <= 4) return true;
  countRefusal();
  await redis.zrem('permits', id);
  return false;
}
export const releasePermit = (id) => redis.zrem('permits', id);`;
  expect(await verdictOn({ 'a.js': source })).toEqual([]);
});

test.for([
  'return REPLY > 0;',
  'return Boolean(REPLY > 0);',
  'return REPLY;',
  'try { return REPLY > 0; } catch { return false; }',
  'try { return REPLY > 0 ? id : null; } catch { return null; }',
  'try { const used = REPLY; return { allowed: used > 0, used }; } catch { return { allowed: false, used: 0 }; }',
])('an error admits nobody in: %s', async (body) => {
  expect(await verdictOn(acquiring(body))).toEqual([]);
});
