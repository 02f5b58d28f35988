/** A command may have another name, which `promisify` and `bind` give it in one step or in several. */
import { expect, test, vi } from 'vitest';
import { endless, scanFiles } from './project.ts';

vi.setConfig({ testTimeout: 60_000 });

/** The write is on line 1. */
const THROUGH_ALIASES = `exports.raise = () => save('crawler:running', 1);
exports.lower = () => erase('crawler:running');
exports.peek = async () => Boolean(await load('crawler:running'));
`;
const aliases = (define: (name: string, command: string) => string): string =>
  [define('save', 'set'), define('load', 'get'), define('erase', 'del')].join('\n');
const CONNECT = "const client = require('redis').createClient();\n";

test.for<[string, (name: string, command: string) => string]>([
  ['in one step', (name, verb) => `const ${name} = promisify(client.${verb}).bind(client);`],
  [
    'and then bound',
    (name, verb) => `const _${name} = promisify(client.${verb}), ${name} = _${name}.bind(client);`,
  ],
  [
    'after they were bound',
    (name, verb) => `const _${name} = client.${verb}.bind(client), ${name} = util.promisify(_${name});`,
  ],
  [
    'from a variable',
    (name, verb) => `const _${name} = client.${verb}, ${name} = promisify(_${name}).bind(client);`,
  ],
  [
    'after destructuring',
    (name, verb) => `const { ${verb}: _${name} } = client, ${name} = promisify(_${name}).bind(client);`,
  ],
])('a flag is listed if its commands were promisified %s', async ([, define]) => {
  const definitions = CONNECT + aliases(define);
  expect(await endless(THROUGH_ALIASES + definitions)).toEqual([1]);
  expect(
    await endless(
      THROUGH_ALIASES.replace("erase('crawler:running'", "save('crawler:running', 0") + definitions,
    ),
  ).toEqual([1]);
  expect(await endless(THROUGH_ALIASES.replace(', 1)', ", 1, 'EX', 60)") + definitions)).toEqual([]);
  expect(
    await endless({
      'flag.js': `${THROUGH_ALIASES}const { save, load, erase } = require('./redis');`,
      'redis.js': `${definitions}\nmodule.exports = { save, load, erase };`,
    }),
  ).toEqual([1]);
});

test('a flag is listed if a constructor promisifies its commands', async () => {
  const text = `class State { raise() { return this.save('crawler:running', 1); }
  lower() { return this.erase('crawler:running'); }
  peek() { return this.load('crawler:running'); }
  constructor(redis) {
    ${aliases((name, verb) => `const _${name} = promisify(redis.${verb}); this.${name} = _${name}.bind(redis);`)}
  }
}`;
  expect(await endless(text)).toEqual([1]);
});

test('the bound methods of a map are no commands', async () => {
  const bound = aliases((name, verb) => `const ${name} = memo.${verb.replace('del', 'delete')}.bind(memo);`);
  expect(await endless(`${THROUGH_ALIASES + CONNECT}const memo = new Map();\n${bound}`)).toEqual([]);
});

test('names that are bound to each other are no commands', async () => {
  expect(
    await endless(`${THROUGH_ALIASES + CONNECT}var save = load.bind(client), load = save.bind(client);`),
  ).toEqual([]);
});

test('a lock is judged if its SETNX was promisified in two steps', async () => {
  const text = `${CONNECT}const unbound = promisify(client.setnx);
const claim = unbound.bind(client);
exports.tick = async () => {
  if (!(await claim('lock:crawler', 1))) return;
  try { await crawl(); } finally { client.del('lock:crawler'); }
};`;
  const { findings } = await scanFiles({ 'a.js': text });
  expect(findings).toMatchObject([{ fault: 'no-expiry', line: 5 }]);
});

test("an alias does not rename the client's own method", async () => {
  const text = `exports.raise = () => redis.set('crawler:running', 1);
exports.lower = () => redis.del('crawler:running');
exports.peek = () => redis.get('crawler:running');
const set = promisify(sessions.hset).bind(sessions);`;
  expect(await endless(text)).toEqual([1]);
});
