/** Work that is returned or started without `await` under a lock is reported or doubted, but never cleared. */
import { expect, test } from 'vitest';
import { type Files, scanFiles, UNLOCK, verdictOn } from './project.ts';

const js = (work: string, helpers = ''): Files => ({
  'a.ts': `${helpers}
export async function glaze(redis, token, db, res, next, callback, done, onGlazed, step) {
  if (!(await redis.set('lock:pot', token, 'PX', 900, 'NX'))) return;
  try {
    const pot = await db.pots.find(1);
    ${work}
  } finally {
    await redis.eval(${UNLOCK}, 1, 'lock:pot', token);
  }
}`,
});
/** Nothing else is awaited under the lock. */
const alone = (work: string, helpers = ''): Files => ({
  'a.ts': `${helpers}
export async function glaze(redis, token, db, pot, next) {
  if (!(await redis.set('lock:pot', token, 'PX', 900, 'NX'))) return;
  try {
    ${work}
  } finally {
    await redis.eval(${UNLOCK}, 1, 'lock:pot', token);
  }
}`,
});
const inCallback = (work: string): Files => ({
  'a.js': `async function withLock(token, work) {
  if (!(await redis.set('lock:pot', token, 'PX', 900, 'NX'))) return;
  try { return await work(); } finally { await redis.eval(${UNLOCK}, 1, 'lock:pot', token); }
}
export function glaze(token, db) {
  return withLock(token, async () => {
    const pot = await db.pots.find(1);
    ${work}
  });
}`,
});
const inRedlock = (work: string): Files => ({
  'a.js': `export async function glaze(db) {
  await redlock.using(['pot'], 900, async () => {
    const pot = await db.pots.find(1);
    ${work}
  });
}`,
});
const withoutTry = (work: string): Files => ({
  'a.js': `export async function glaze(db) {
  const lock = await redlock.acquire(['pot'], 900);
  const pot = await db.pots.find(1);
  ${work.replace('RELEASE', '\nawait lock.release()\n')}
}`,
});
const semaphore = (work: string): Files => ({
  'a.js': `const ENTER = "local now = redis.call('time')[1] redis.call('zremrangebyscore', KEYS[1], 0, now - 30) if redis.call('zcard', KEYS[1]) >= 5 then return 0 end redis.call('zadd', KEYS[1], now, ARGV[1]) return 1";
export async function glaze(redis, token, db) {
  if (!(await redis.eval(ENTER, 1, 'semaphore:pots', token))) return;
  try {
    const pot = await db.pots.find(1);
    ${work}
  } finally {
    await redis.zrem('semaphore:pots', token);
  }
}`,
});
const python = (work: string, helpers = ''): Files => ({
  'a.py': `${helpers}
async def glaze(redis, db):
    async with redis.lock("pot", timeout=9):
        pot = await db.find(1)
        ${work}
`,
});
const csharp = (work: string, helpers = ''): Files => ({
  'A.cs': `class A { ${helpers}
async Task<object> Glaze(string token) {
  if (!await redis.LockTakeAsync("lock:pot", token, TimeSpan.FromSeconds(9))) return null;
  try {
    var pot = await db.FindAsync(1);
    ${work}
  } finally { await redis.LockReleaseAsync("lock:pot", token); }
} }`,
});

type Example = readonly [(work: string, helpers?: string) => Files, string, string?];

const check =
  (expected: readonly string[]) =>
  async ([project, work, helpers]: Example) =>
    expect(await verdictOn(project(work, helpers)), work).toEqual(expected);

test.for<Example>([
  [js, 'return store(pot);', 'async function store(pot) { await disk.write(pot); }'],
  [js, 'return Promise.all(pot.parts.map(dip));'],
  [python, 'return store(pot)', 'async def store(pot): disk.write(pot)'],
  [csharp, 'return db.SaveAsync(pot);'],
  [csharp, 'return Store(pot);', 'async Task Store(Pot pot) { await disk.Flush(); }'],
  [js, 'return releaseFunds(pot);', 'async function releaseFunds(pot) { await bank.pay(pot); }'],
  [js, 'return extendWarranty(pot);', 'async function extendWarranty(pot) { await disk.write(pot); }'],
  [csharp, 'return db.UnlockAccountAsync(pot);'],
  [python, 'return asyncio.gather(*[dip(part) for part in pot.parts])'],
])('a promise that is returned is a certain finding (%#)', check(['released-early certain']));

test.for<Example>([
  [js, 'await dip(pot.lid); return dip(pot);'],
  [js, 'return step(pot);'],
  [js, 'pot.parts.forEach(async (part) => { await dip(part); });'],
  [js, 'pot.parts.forEach((part) => store(part));', 'async function store(part) { await disk.write(part); }'],
  [js, 'pot.parts.forEach(store);', 'async function store(part) { await disk.write(part); }'],
  [js, 'pot.parts.map(async (part) => { await dip(part); });'],
  [js, 'return pot.parts.map(async (part) => { await dip(part); });'],
  [inCallback, 'pot.parts.forEach(async (part) => { await dip(part); });'],
  [inRedlock, 'pot.parts.forEach(async (part) => { await dip(part); });'],
  [csharp, 'pot.Parts.ForEach(async part => await Dip(part));'],
  [alone, 'return db.transaction(async (tx) => { await tx.extendWarranty(pot); });'],
  [alone, 'return next(pot);'],
  [js, 'return db.pots.find(2);'],
  [js, 'const other = db.pots.find(2); return other;'],
  [withoutTry, 'const other = db.pots.find(2); RELEASE; return other;'],
  [semaphore, 'return db.pots.find(2);'],
  [python, 'return db.find(2)'],
  [alone, 'return db.freeSamples.insert(pot);'],
  [alone, 'return resolve(pot);', "import { resolve } from 'tickets';"],
])('a probable promise that outlives the lock is a likely finding (%#)', check(['released-early likely']));

test.for<Example>([
  [js, 'return store(pot);'],
  [js, 'return pot.save();'],
  [js, 'return mailer.send(pot);'],
  [js, 'return next();'],
  [js, 'return callback(pot);'],
  [js, 'store(pot);'],
  [js, 'pot.save(); res.json(pot);'],
  [js, 'db.pots.update(pot); await db.flush();'],
  [js, 'void store(pot); await db.flush();', 'async function store(pot) { await disk.write(pot); }'],
  [js, 'store(pot).catch(report); await db.flush();'],
  [js, '(async () => { await dip(pot); })(); await db.flush();'],
  [js, 'setImmediate(async () => { await dip(pot); }); await db.flush();'],
  [js, 'for (const part of pot.parts) db.parts.update(part);'],
  [js, 'await pot.parts.forEach(async (part) => { await dip(part); });'],
  [inCallback, 'db.pots.update(pot);'],
  [withoutTry, 'const saved = store(pot); RELEASE; await saved;'],
  [semaphore, 'return store(pot);'],
  [python, 'asyncio.create_task(store(pot))'],
  [python, 'db.update(pot)'],
  [csharp, '_ = db.SaveAsync(pot);'],
  [csharp, 'Task.Run(() => Store(pot));'],
  [js, "return otherRedis.set('last-pot', pot.id);"],
  [js, 'return db.logPayment(pot);'],
  [alone, "return photoOf(pot).toFile('pot.png');"],
  [alone, 'return db.queue.push(pot);'],
  [alone, 'return surveyResponse.save();'],
  [js, 'return db.pots.update(pot);'],
  [js, 'return db.shelves.where({ id: 1 }).update(pot);'],
  [js, 'return pot.isNew ? db.pots.insert(pot) : null;'],
  [js, 'const saved = db.pots.update(pot); return saved;'],
  [js, 'pot.parts.forEach(async (part) => db.parts.update(part)); await db.flush();'],
  [js, 'dipAll(pot);', 'function dipAll(pot) { pot.parts.forEach(async (part) => { await dip(part); }); }'],
  [withoutTry, 'const saved = db.pots.update(pot); RELEASE; return saved;'],
  [semaphore, 'return db.pots.update(pot);'],
  [python, 'return db.update(pot)'],
  [js, 'return db.freeSamples.insert(pot);'],
  [js, 'return onGlazed(pot);'],
  [js, 'return resolve(pot);', "import { resolve } from 'tickets';"],
  [js, 'return resolve(pot);', "const { resolve } = require('tickets');"],
  [js, 'return onFired(pot);', 'async function onFired(pot) { await disk.write(pot); }'],
  [alone, 'return callback(null);'],
])('a call that may outlive the lock is a doubt (%#)', check(['note']));

test.for<Example>([
  [js, 'return await db.pots.update(pot);'],
  [js, 'await Promise.all(pot.parts.map(async (part) => { await dip(part); }));'],
  [js, 'const all = pot.parts.map(async (part) => dip(part)); await Promise.all(all);'],
  [js, 'const saved = db.pots.update(pot); await dip(pot); await saved;'],
  [js, 'await db.transaction(async (tx) => { await tx.save(pot); });'],
  [js, 'pot.parts.forEach((part) => { part.isGlazed = true; }); await db.pots.update(pot);'],
  [js, 'pot.addLayer(1); await db.pots.update(pot);'],
  [js, 'return pot.parts.map((part) => part.id);'],
  [js, 'return pot.toJSON();'],
  [js, 'return new Glazed(pot);'],
  [js, 'return label(pot);', 'function label(pot) { return { id: pot.id }; }'],
  [js, 'return label(pot);', 'async function label(pot) { return { id: pot.id }; }'],
  [js, 'console.log(pot); results.push(pot); clearInterval(timer);'],
  [js, 'res.status(201).json(pot);'],
  [js, "return res.redirect('/pots');"],
  [js, 'return NextResponse.json(pot);'],
  [js, 'return c.json(pot);'],
  [js, "return redis.set('last-pot', pot.id);"],
  [js, "if (!pot) return next(new NotFound('pot'));"],
  [js, 'try { await dip(pot); } catch (failure) { return next(failure); }'],
  [js, 'try { await dip(pot); } catch (error) { report(error); }'],
  [js, 'return callback(null, pot);'],
  [js, 'callback(undefined, pot);'],
  [js, 'return done();'],
  [
    js,
    'const timer = setInterval(async () => { await beat(); }, 300); await dip(pot); clearInterval(timer);',
  ],
  [js, "pot.on('crack', async () => { await mend(pot); }); await dip(pot);"],
  [inCallback, 'return db.pots.update(pot);'],
  [inRedlock, 'return db.pots.update(pot);'],
  [python, 'return summary(pot)'],
  [python, 'task = asyncio.create_task(store(pot)); await task'],
  [csharp, 'return Ok(pot);'],
  [csharp, 'db.Add(pot); return db.SaveAsync(pot).Result;'],
  [csharp, 'await Task.WhenAll(pot.Parts.Select(async part => await Dip(part)));'],
  [csharp, 'var task = Task.Run(() => Dip(pot)); task.Wait(); return task;'],
  [js, 'brush.dispose();'],
  [js, 'await c.env.store.put(pot); return c.json(pot);'],
  [js, 'redisLock.extend(900); await dip(pot);'],
  [js, 'if (pot.isDone) return releaseLock(); await dip(pot);'],
  [alone, 'console.log(pot); dipSync(pot); return JSON.stringify(pot);'],
  [alone, "dipSync(pot); return next(new NotFound('pot'));"],
  [js, 'onGlazed(pot);'],
  [python, 'await asyncio.gather(*[dip(part) for part in pot.parts])'],
  [python, 'return on_glazed(pot)'],
])('work that has ended, and an outcome that is passed on, are cleared (%#)', check([]));

test.for<Example>([
  [
    csharp,
    'return Parts(pot);',
    'async IAsyncEnumerable<Part> Parts(Pot pot) { foreach (var part in pot.Parts) { await Task.Yield(); yield return part; } }',
  ],
  [js, 'pot.parts.forEach((part) => queue.add(async () => { await dip(part); }));\nawait queue.onIdle();'],
  [
    inCallback,
    'pot.parts.forEach((part) => queue.add(async () => { await dip(part); }));\nreturn queue.onIdle();',
  ],
  [js, 'await new Promise((end) => { async.each(pot.parts, async (part) => { await dip(part); }, end); });'],
  [js, 'await new Promise((end) => async.each(pot.parts, async (part) => { await dip(part); }, end));'],
  [
    js,
    'await new Promise((end) => { let left = 3; pot.parts.forEach(async (part) => { await dip(part); if (--left === 0) end(); }); });',
  ],
  [js, 'const ended = db.cursor().forEach(async (part) => { await dip(part); });\nawait ended;'],
  [inCallback, 'return db.cursor().forEach(async (part) => { await dip(part); });'],
  [js, 'return db.getStats();'],
  [js, 'pot.parts.forEach((part) => db.remember(part));'],
  [python, 'return db.get_stats()'],
])('code that may well be correct is a doubt, which fails no build (%#)', check(['note']));

test.for(['return glaze(token);', 'return countRefusal();'])('a refused caller may %s', async (refusal) => {
  const verdict = await verdictOn({
    'a.js': `async function countRefusal() { await redis.incr('refusals'); }
export async function glaze(token) {
  const ok = await redis.set('lock:pot', token, 'PX', 900, 'NX');
  try {
    if (!ok) ${refusal}
    await dip();
  } finally {
    if (ok) await redis.eval(${UNLOCK}, 1, 'lock:pot', token);
  }
}`,
  });
  expect(verdict).toEqual([]);
});

test('the doubt names the call', async () => {
  const { inventory } = await scanFiles(js('return store(pot);'));
  expect(inventory[0]?.note).toContain('store() on line 6');
});

test('forEach gets a fix that waits for each item', async () => {
  const { findings } = await scanFiles(js('pot.parts.forEach(async (part) => { await dip(part); });'));
  expect(findings).toMatchObject([{ line: 6, fix: expect.stringContaining('loop') }]);
});
