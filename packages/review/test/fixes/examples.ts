/** A function with any of the faults, in JavaScript and in Python, and the edits that the printed fixes ask for. */
import type { Fault } from '../../src/rules/fault.ts';

export type Kind = 'lock' | 'semaphore';

/** The parts of the function that a fault or a fix changes. */
export interface Parts {
  /** Statements before the acquire. */
  readonly before: readonly string[];
  readonly token: string;
  /** The expression whose result is `reply`. */
  readonly acquire: string;
  /** The condition under which the caller gives up. */
  readonly refused: string;
  readonly ifRefused: readonly string[];
  readonly ifGranted: readonly string[];
  readonly work: string;
  /** Statements between two pieces of work. */
  readonly renew: readonly string[];
  readonly release: string;
  /** The `try` of the release begins before the check of the reply. */
  readonly checksInTry: boolean;
  readonly opensOnError: boolean;
}

/** A mistake, and the fault that it has to be reported as. Two that change the same part do not combine. */
export type Mistake = readonly [name: string, fault: Fault, parts: Partial<Parts>];

export interface Language {
  readonly file: string;
  readonly random: string;
  readonly sound: Record<Kind, Parts>;
  readonly mistakes: Record<Kind, readonly Mistake[]>;
  readonly source: (parts: Parts, kind: Kind, scripts: readonly (readonly [string, string])[]) => string;
}

/** The examples have scripts of their own, so that the printed ones are seen to work. */
const UNLOCK = `"if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end"`;
const ENTER = `"local now = redis.call('time')[1] redis.call('zremrangebyscore', KEYS[1], 0, now - 30) if redis.call('zcard', KEYS[1]) >= tonumber(ARGV[2]) then return 0 end redis.call('zadd', KEYS[1], now, ARGV[1]) return 1"`;
const COUNT = `"if tonumber(redis.call('get', KEYS[1]) or 0) >= tonumber(ARGV[1]) then return 0 end redis.call('incr', KEYS[1]) return 1"`;
const PLAIN = {
  before: [],
  ifRefused: [],
  ifGranted: [],
  renew: [],
  checksInTry: false,
  opensOnError: false,
};
const KEYS = { lock: 'lock:report', semaphore: 'semaphore:report' };
export const LIMITS = { lock: 1, semaphore: 5 };

const js = { ...PLAIN, token: 'randomUUID()', work: 'return await work()' };
const JS_SETNX = { acquire: 'await redis.setnx(key, token)', refused: 'reply === 0' };
const JS_COUNTER = { acquire: `await redis.eval(${COUNT}, 1, key, limit)`, release: 'await redis.decr(key)' };

export const JAVASCRIPT: Language = {
  file: 'report.mjs',
  random: js.token,
  sound: {
    lock: {
      ...js,
      acquire: "await redis.set(key, token, 'PX', 30000, 'NX')",
      refused: '!reply',
      release: `await redis.eval(${UNLOCK}, 1, key, token)`,
    },
    semaphore: {
      ...js,
      acquire: `await redis.eval(${ENTER}, 1, key, token, limit)`,
      refused: '!reply',
      release: 'await redis.zrem(key, token)',
    },
  },
  mistakes: {
    lock: [
      ['SETNX alone', 'no-expiry', JS_SETNX],
      [
        'SETNX and EXPIRE',
        'expiry-in-second-step',
        { ...JS_SETNX, ifGranted: ['await redis.pexpire(key, 30000)'] },
      ],
      [
        'a repair',
        'ttl-check-never-true',
        { ifRefused: ['if (!(await redis.ttl(key))) await redis.pexpire(key, 30000)'] },
      ],
      ['DEL', 'blind-delete', { release: 'await redis.del(key)' }],
      [
        'GET and DEL',
        'compare-then-delete',
        { release: 'if ((await redis.get(key)) === token) await redis.del(key)' },
      ],
      ['a constant', 'no-owner', { token: "'locked'" }],
      ['an early try', 'releases-others-lock', { checksInTry: true, release: 'await redis.del(key)' }],
      ['a handler', 'fails-open', { opensOnError: true }],
      [
        'a deadline',
        'client-clock',
        {
          ...JS_SETNX,
          token: 'Date.now() + 30000',
          ifRefused: ['if (Number(await redis.get(key)) < Date.now()) await redis.del(key)'],
        },
      ],
      ['a takeover', 'breaks-others-lock', { ifRefused: ['await redis.del(key)'] }],
      ['a renewal', 'blind-renew', { renew: ['await redis.pexpire(key, 30000)'] }],
      [
        'GET and SET',
        'two-holders',
        { before: ['if (await redis.get(key)) return'], acquire: "await redis.set(key, token, 'PX', 30000)" },
      ],
      [
        'a comparison with 0',
        'two-holders',
        { acquire: "await redis.set(key, token, 'PX', 30000, 'NX')", refused: 'reply === 0' },
      ],
      [
        'a promise',
        'two-holders',
        { acquire: "redis.set(key, token, 'PX', 30000, 'NX')", opensOnError: false },
      ],
      ['no await', 'released-early', { work: 'return work()' }],
    ],
    semaphore: [
      ['a counter', 'semaphore-leak', JS_COUNTER],
      [
        'a counter and EXPIRE',
        'expiry-in-second-step',
        { ...JS_COUNTER, ifGranted: ['await redis.expire(key, 30)'] },
      ],
      ['an early try', 'releases-others-lock', { ...JS_COUNTER, checksInTry: true }],
      [
        'ZCARD and ZADD',
        'count-then-add',
        {
          acquire: 'await redis.zcard(key)',
          refused: 'reply >= limit',
          ifGranted: ['await redis.zadd(key, Date.now(), token)'],
        },
      ],
      [
        'a ticket',
        'count-then-add',
        {
          acquire: 'await redis.zrank(key, token)',
          refused: 'reply >= limit',
          before: ["await redis.zadd(key, await redis.incr('tickets'), token)"],
          ifRefused: ['await redis.zrem(key, token)'],
        },
      ],
      ['pruning', 'client-clock', { before: ['await redis.zremrangebyscore(key, 0, Date.now() - 30000)'] }],
      ['a handler', 'fails-open', { opensOnError: true }],
      [
        'a comparison with null',
        'two-holders',
        { acquire: `await redis.eval(${ENTER}, 1, key, token, limit)`, refused: 'reply === null' },
      ],
      ['no await', 'released-early', { work: 'return work()' }],
    ],
  },
  source(parts, kind, scripts) {
    const check = [`if (${parts.refused}) {`, ...parts.ifRefused, 'return', '}', ...parts.ifGranted];
    const acquire = `reply = ${parts.acquire}`;
    return [
      "import { randomUUID } from 'node:crypto'",
      ...scripts.map(([name, lua]) => `const ${name} = ${JSON.stringify(lua)}`),
      `const limit = ${LIMITS[kind]}`,
      "/** @param {import('ioredis').Redis} redis */",
      'export async function run(redis, work) {',
      `const key = '${KEYS[kind]}'`,
      `const token = ${parts.token}`,
      'let reply',
      ...parts.before,
      ...(parts.opensOnError ? ['try {', acquire, '} catch {', 'return await work()', '}'] : [acquire]),
      ...(parts.checksInTry ? ['try {', ...check] : [...check, 'try {']),
      ...(parts.renew.length > 0 ? ['await work()', ...parts.renew] : []),
      parts.work,
      '} finally {',
      parts.release,
      '}',
      '}',
    ].join('\n');
  },
};

const py = { ...PLAIN, token: 'uuid.uuid4().hex', work: 'return await work()' };
const PY_SETNX = { acquire: 'await r.setnx(key, token)', refused: 'reply == 0' };
const PY_COUNTER = { acquire: `await r.eval(${COUNT}, 1, key, limit)`, release: 'await r.decr(key)' };
const indented = (lines: readonly string[]): string[] => lines.map((line) => `    ${line}`);

/** With `redis.asyncio`. */
export const ASYNC_PYTHON: Language = {
  file: 'report.py',
  random: py.token,
  sound: {
    lock: {
      ...py,
      acquire: 'await r.set(key, token, nx=True, px=30000)',
      refused: 'not reply',
      release: `await r.eval(${UNLOCK}, 1, key, token)`,
    },
    semaphore: {
      ...py,
      acquire: `await r.eval(${ENTER}, 1, key, token, limit)`,
      refused: 'not reply',
      release: 'await r.zrem(key, token)',
    },
  },
  mistakes: {
    lock: [
      ['SETNX alone', 'no-expiry', PY_SETNX],
      [
        'SETNX and EXPIRE',
        'expiry-in-second-step',
        { ...PY_SETNX, ifGranted: ['await r.pexpire(key, 30000)'] },
      ],
      [
        'a repair',
        'ttl-check-never-true',
        { ifRefused: ['if not await r.ttl(key): await r.pexpire(key, 30000)'] },
      ],
      ['DEL', 'blind-delete', { release: 'await r.delete(key)' }],
      [
        'GET and DEL',
        'compare-then-delete',
        { release: 'if await r.get(key) == token: await r.delete(key)' },
      ],
      ['a constant', 'no-owner', { token: "'locked'" }],
      ['an early try', 'releases-others-lock', { checksInTry: true, release: 'await r.delete(key)' }],
      ['a handler', 'fails-open', { opensOnError: true }],
      [
        'a deadline',
        'client-clock',
        {
          ...PY_SETNX,
          token: 'time.time() + 30',
          ifRefused: ['if float(await r.get(key)) < time.time(): await r.delete(key)'],
        },
      ],
      ['a takeover', 'breaks-others-lock', { ifRefused: ['await r.delete(key)'] }],
      ['a renewal', 'blind-renew', { renew: ['await r.pexpire(key, 30000)'] }],
      [
        'GET and SET',
        'two-holders',
        { before: ['if await r.get(key): return'], acquire: 'await r.set(key, token, px=30000)' },
      ],
      [
        'a comparison with 0',
        'two-holders',
        { acquire: 'await r.set(key, token, nx=True, px=30000)', refused: 'reply == 0' },
      ],
      [
        'a coroutine',
        'two-holders',
        { acquire: 'r.set(key, token, nx=True, px=30000)', opensOnError: false },
      ],
      ['no await', 'released-early', { work: 'return work()' }],
    ],
    semaphore: [
      ['a counter', 'semaphore-leak', PY_COUNTER],
      [
        'a counter and EXPIRE',
        'expiry-in-second-step',
        { ...PY_COUNTER, ifGranted: ['await r.expire(key, 30)'] },
      ],
      ['an early try', 'releases-others-lock', { ...PY_COUNTER, checksInTry: true }],
      [
        'ZCARD and ZADD',
        'count-then-add',
        {
          acquire: 'await r.zcard(key)',
          refused: 'reply >= limit',
          ifGranted: ['await r.zadd(key, {token: time.time()})'],
        },
      ],
      [
        'a ticket',
        'count-then-add',
        {
          acquire: 'await r.zrank(key, token)',
          refused: 'reply >= limit',
          before: ["await r.zadd(key, {token: await r.incr('tickets')})"],
          ifRefused: ['await r.zrem(key, token)'],
        },
      ],
      ['pruning', 'client-clock', { before: ['await r.zremrangebyscore(key, 0, time.time() - 30)'] }],
      ['a handler', 'fails-open', { opensOnError: true }],
      [
        'a comparison with None',
        'two-holders',
        { acquire: `await r.eval(${ENTER}, 1, key, token, limit)`, refused: 'reply is None' },
      ],
      ['no await', 'released-early', { work: 'return work()' }],
    ],
  },
  source(parts, kind, scripts) {
    const check = [`if ${parts.refused}:`, ...indented([...parts.ifRefused, 'return']), ...parts.ifGranted];
    const acquire = `reply = ${parts.acquire}`;
    return [
      'import time, uuid',
      'from redis.asyncio import Redis',
      ...scripts.map(([name, lua]) => `${name} = ${JSON.stringify(lua)}`),
      `limit = ${LIMITS[kind]}`,
      "async def run(r: Redis, work: 'Callable[[], Awaitable]'):",
      ...indented([
        `key = '${KEYS[kind]}'`,
        `token = ${parts.token}`,
        ...parts.before,
        ...(parts.opensOnError
          ? ['try:', `    ${acquire}`, 'except Exception:', '    return await work()']
          : [acquire]),
        ...(parts.checksInTry ? ['try:', ...indented(check)] : [...check, 'try:']),
        ...indented([...(parts.renew.length > 0 ? ['await work()', ...parts.renew] : []), parts.work]),
        'finally:',
        `    ${parts.release}`,
      ]),
      '',
    ].join('\n');
  },
};

const blocking = (mistakes: readonly Mistake[]): Mistake[] =>
  mistakes.filter(([name]) => name !== 'a coroutine' && name !== 'no await');

export const PYTHON: Language = {
  ...ASYNC_PYTHON,
  mistakes: {
    lock: blocking(ASYNC_PYTHON.mistakes.lock),
    semaphore: blocking(ASYNC_PYTHON.mistakes.semaphore),
  },
  source: (...args) => ASYNC_PYTHON.source(...args).replace(/await |async |\.asyncio|: 'Callable.*'/g, ''),
};

/** Does what the text says, and takes all commands from it. Nothing else about the function changes. */
export function applied(parts: Parts, fix: string, { random }: Language): Parts {
  const isPython = random === py.token;
  const command = (start: string): string | undefined =>
    new RegExp(`(await )?(redis|r)\\.${start}[^()]*\\)`).exec(fix)?.[0].replace(/ttl(Ms|_ms)/, '30000');
  const unless = (test: string): string => (isPython ? `not (${test})` : `!(${test})`);
  const granted = /Proceed only if the reply is ('OK'|True|1)/.exec(fix)?.[1];
  const acquire = command('set\\(') ?? command('eval\\(PERMIT');
  const renew = command('eval\\(EXTEND');
  const release = command('eval\\(RELEASE');
  const edits: readonly (readonly [unknown, Partial<Parts>])[] = [
    [acquire, { acquire: acquire ?? '', before: [] }],
    [granted, { refused: unless(`reply ${isPython ? '==' : '==='} ${granted}`) }],
    [release, { release: release ?? '' }],
    [renew, { renew: [isPython ? `if not ${renew}: return` : `if (!(${renew})) return`] }],
    [/new random token/.test(fix), { token: random }],
    [/remove the EXPIRE|replace the acquire/.test(fix), { ifGranted: [] }],
    [
      /repair|leave the key alone|wait instead|instead of the clock|replace the acquire/.test(fix),
      { ifRefused: [] },
    ],
    [/before the try|replace the acquire/.test(fix), { checksInTry: false }],
    [
      /fail if Redis is unavailable|never after an error|or an error, .* give up/.test(fix),
      { opensOnError: false },
    ],
    [/await the work/i.test(fix), { work: 'return await work()' }],
    [
      /release with ZREM key token/.test(fix),
      { release: `await ${isPython ? 'r' : 'redis'}.zrem(key, token)` },
    ],
  ];
  return Object.assign({}, parts, ...edits.flatMap(([applies, edit]) => (applies ? edit : [])));
}
