/** A flag may be ended by writing `false` or 0. A setting is too, but guards no work. */
import { expect, test, vi } from 'vitest';
import { endless } from './project.ts';

vi.setConfig({ testTimeout: 60_000 });

/** The write that raises the flag is on line 1. */
const helpers = (key: string, on = '1', off = '0'): string => `const raise = () => redis.set('${key}', ${on});
const lower = () => redis.set('${key}', ${off});
const peek = async () => (await redis.get('${key}')) == ${on};
`;
const job = (
  rest = 'try { await crawl(); } finally { await lower(); }',
): string => `export async function tick() {
  if (await peek()) return;
  await raise();
  ${rest}
}
`;

test.for([
  ["'true'", "'false'"],
  ['1', '0'],
  ["'1'", "'0'"],
  ['true', 'false'],
  ["'busy'", "'idle'"],
  ['Date.now()', '0'],
  ['String(true)', 'String(false)'],
  ['State.BUSY', 'State.IDLE'],
  ['UP', 'DOWN'],
])('a flag that is set to %s and back to %s is listed', async ([on, off]) => {
  const constants = "const UP = '1';\nconst DOWN = '0';";
  expect(await endless(helpers('crawler', on, off) + job() + constants)).toEqual([1]);
  expect(await endless(helpers('crawler:running', on, off) + constants)).toEqual([1]);
});

test.for([
  ['after the work', job('await crawl();\nawait lower();')],
  ['in a callback', job('await crawl();\nsetImmediate(() => lower());')],
])('a flag that is set back %s is listed', async ([, callers]) => {
  expect(await endless(helpers('crawler') + callers)).toEqual([1]);
});

test.for([
  ['a worker', 'async function handle() { try { await crawl(); } finally { await lower(); } }'],
  ['a completion handler', 'export const onComplete = () => lower();'],
])('a flag that %s sets back is listed if it is named like work in progress', async ([, ender]) => {
  const callers = job('await enqueue();') + ender;
  expect(await endless(helpers('crawler:running') + callers)).toEqual([1]);
  expect(await endless(helpers('index:dirty') + callers)).toEqual([]);
});

test.for([
  ['throws', "if (await peek()) throw new Error('busy');"],
  ['exits', 'if (await peek()) process.exit(0);'],
  ['waits', 'while (await peek()) await sleep(100);'],
  ['comes later', 'const isUp = await peek();\nif (isUp) return;'],
])('a flag is listed if its check %s', async ([, check = '']) => {
  expect(await endless(helpers('crawler') + job().replace('if (await peek()) return;', check))).toEqual([1]);
});

test('a field of a hash that is set back is listed', async () => {
  const text = helpers('crawler').replace(/\.([gs]et)\(/g, ".h$1('jobs', ");
  expect(await endless(text + job())).toEqual([1]);
  expect(await endless(text.replace("'crawler', 0", "'errors', 0") + job())).toEqual([]);
});

test.for(['value', 'String(value)', "value ? '1' : '0'"])(
  'a flag with one setter, which stores %s, is listed',
  async (stored) => {
    const setter = `const put = (value) => redis.set('crawler', ${stored});
const peek = async () => (await redis.get('crawler')) == 1;\n`;
    const calls = job().replace('raise()', 'put(true)');
    expect(await endless(setter + calls.replace('lower()', 'put(false)'))).toEqual([1]);
    expect(
      await endless(`${setter + calls.replace('lower()', 'report()')} const hide = () => put(false);`),
    ).toEqual([]);
  },
);

test.for([
  [
    'a.py',
    `def occupy(): redis.set("crawler", "True")
def vacate(): redis.set("crawler", "False")
def occupied(): return redis.get("crawler") == b"True"
def tick():
    if occupied(): return
    occupy()
    try: crawl()
    finally: vacate()
`,
  ],
  [
    'a.rb',
    `def occupy; $redis.set('crawler', 1); end
def vacate; $redis.set('crawler', 0); end
def occupied; $redis.get('crawler') == '1'; end
def tick
  return if occupied
  occupy
  begin crawl ensure vacate end
end`,
  ],
  [
    'a.php',
    `<?php function occupy() { Redis::set('crawler', true); }
function vacate() { Redis::set('crawler', false); }
function occupied() { return Redis::get('crawler'); }
function tick() {
  if (occupied()) return;
  occupy();
  try { crawl(); } finally { vacate(); }
}`,
  ],
  [
    'a.go',
    `package a; func occupy() { rdb.Set(ctx, "crawler", "true", 0) }
func vacate() { rdb.Set(ctx, "crawler", "false", 0) }
func occupied() bool { return rdb.Get(ctx, "crawler").Val() == "true" }
func tick() {
  if occupied() { return }
  occupy()
  defer vacate()
  crawl()
}
`,
  ],
  [
    'A.java',
    `class A { void occupy() { redisTemplate.opsForValue().set("crawler", Boolean.TRUE.toString()); }
  void vacate() { redisTemplate.opsForValue().set("crawler", Boolean.FALSE.toString()); }
  boolean occupied() { return "true".equals(redisTemplate.opsForValue().get("crawler")); }
  void tick() {
    if (occupied()) return;
    occupy();
    try { crawl(); } finally { vacate(); }
  }
}`,
  ],
  [
    'a.kt',
    `fun occupy() { jedis.set("crawler", "1") }
fun vacate() { jedis.set("crawler", "0") }
fun occupied() = jedis.get("crawler") == "1"
fun tick() {
  if (occupied()) return
  occupy()
  try { crawl() } finally { vacate() }
}`,
  ],
  [
    'A.cs',
    `class A { void Occupy() { redis.StringSet("crawler", true); }
  void Vacate() { redis.StringSet("crawler", false); }
  bool Occupied() { return (bool)redis.StringGet("crawler"); }
  void Tick() {
    if (Occupied()) return;
    Occupy();
    try { Crawl(); } finally { Vacate(); }
  }
}`,
  ],
] as const)('in %s, a flag is listed only if the work sets it back', async ([file, text]) => {
  expect(await endless({ [file]: text })).toEqual([1]);
  const setting = text.replace(/(finally\W+|ensure |defer )vacate/i, '$1report');
  expect(await endless({ [file]: setting })).toEqual([]);
});

const switchOff = (name: string): string =>
  `export async function ${name}() { await audit(); await lower(); }`;

test.for([
  ['a setting', helpers('dark-mode')],
  [
    'a setting that is checked before it is turned on',
    helpers('sale') + job('await notify();') + switchOff('stop'),
  ],
  ['a setting about work', helpers('image-processing:enabled')],
  ['a setting in a namespace', helpers('settings:syncing')],
  [
    'a setting by the names of its functions',
    helpers('syncing').replace('raise', 'enable').replace('lower', 'disable'),
  ],
  ['a feature', helpers('image-processing')],
  ['a permission', helpers('exporting').replace('peek', 'canExport')],
  ['a delay', helpers('processing:delay', '5000')],
  ['a mode', helpers('processing:mode', "'fast'", "'off'")],
  ['a sum', helpers('running-total', 'sum + 1')],
  ['a sum that starts at 1', helpers('running-total')],
  ['a tour that a user completes', helpers('tour') + job('') + switchOff('completeTour')],
  ['a blocked card', helpers('card:locked') + switchOff('unlockCard')],
  [
    'a toggle',
    `${helpers('sale')} async function flip() { if (!(await peek())) { await raise(); await notify(); } else await lower(); }`,
  ],
  ['a marker that a failure sets back', helpers('welcomed') + job('if (!(await greet()))\nawait lower();')],
  [
    'a marker that an error sets back',
    helpers('welcomed') + job('try { await greet(); } catch {\nawait lower(); }'),
  ],
  [
    'a circuit breaker',
    helpers('tripped') +
      job('await lower();').replace(
        'await raise();',
        'try { await call(); } catch (error) {\nawait raise();\nawait page();\nthrow error; }',
      ),
  ],
  ['a state whose check skips nothing', helpers('online') + job().replace('return;', 'await announce();')],
  ['a flag that is never read', helpers('crawler:running').replace("get('crawler", "get('indexer")],
  [
    'a flag whose age is checked',
    helpers('crawler:running', 'Date.now()').replace('== Date.now()', '> Date.now() - 60000') + job(),
  ],
  ['a flag with an expiry', helpers('crawler:running').replace(', 1)', ", 1, 'EX', 60)") + job()],
])('%s is not listed', async ([, text = '']) => {
  expect(await endless(text)).toEqual([]);
});

test('a flag whose callers are not known is listed if its check names a state', async () => {
  expect(await endless(helpers('feeds').replace('peek', 'isSyncing'))).toEqual([1]);
});

test('400 modules with the same helpers and the same key are reviewed within the time limit', async () => {
  const text = helpers('sale') + job('') + switchOff('close');
  const files = Object.fromEntries(Array.from({ length: 400 }, (_, at) => [`m${at}.js`, text]));
  expect(await endless(files)).toEqual([]);
});

test('a function that turns one setting on and off 400 times is reviewed within the time limit', async () => {
  const step =
    "if (await redis.get('sale')) log();\nawait redis.set('sale', 1);\nawait redis.set('sale', 0);\n";
  expect(await endless(`export async function demo() {\n${step.repeat(400)}}`)).toEqual([]);
});
