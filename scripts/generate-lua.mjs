// Writes packages/holdfast/src/lua/generated.ts, and generated-all.ts, from the .lua files beside them:
// inlines constants, strips comments and indentation, adds the prelude for Redis 6.0, and checks headers
// against bodies. Each part is written once, and the scripts are joined when the module loads. `--check`
// writes nothing and fails when a file is out of date.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';

const folder = new URL('../packages/holdfast/src/lua/', import.meta.url);
/** These are in generated-all.ts alone, so that `holdfast/lock` does not load them. */
const NOT_FOR_LOCKS =
  /^(semaphore|slots|read-write|vote|take|top-up|retract|adopt-shared|acquire-all|result)/;

function part(name) {
  return readFileSync(new URL(`parts/${name}.lua`, folder), 'utf8');
}

function withParts(source) {
  return source.replace(/^ *--! (\S+)$/gm, (_, name) => part(name).trimEnd());
}

/** `--! script NAME` defines another script as a function of its keys and arguments. */
function withScripts(source) {
  return source.replace(/^--! script (\S+)$/gm, (_, name) => {
    const body = readFileSync(new URL(`${name}.lua`, folder), 'utf8');
    return `local function ${camelCase(name)}(KEYS, ARGV)\n${body}end`;
  });
}

const CONSTANTS = new Map(
  [...part('constants').matchAll(/^local (\w+) = (\d+)$/gm)].map(([, name, value]) => [name, value]),
);
const INLINED = [...part('constants').matchAll(/^local function (\S+) return (.*) end$/gm)];

function withConstants(body) {
  const constant = (name) => {
    if (!CONSTANTS.has(name)) throw new Error(`${name} is not in parts/constants.lua`);
    return CONSTANTS.get(name);
  };
  return INLINED.reduce((text, [, call, expression]) => text.replaceAll(call, expression), body)
    .replace(/tostring\(([A-Z]+_[A-Z_]+)\)/g, (_, name) => `'${constant(name)}'`)
    .replace(/\b[A-Z]+_[A-Z_]+\b/g, constant);
}

function stripped(source) {
  const lines = source.split('\n').map((line) => line.trim());
  return lines.filter((line) => line !== '' && !line.startsWith('--')).join('\n');
}

const compact = (source) => withConstants(stripped(source));

const REDIS_6_PRELUDE = `${stripped(part('redis-6'))}\n`;
const needsPrelude = (body) => /'(zmscore|gt|byscore)'/.test(body);

function camelCase(name) {
  return name.replace(/-(\w)/g, (_, letter) => letter.toUpperCase());
}

/** Every KEYS[n] and ARGV[n] that the body uses is named in the header, in order, and vice versa. */
function checkHeader(file, source) {
  for (const kind of ['KEYS', 'ARGV']) {
    const named = [...source.matchAll(new RegExp(`^-- ${kind}\\[(\\d)\\] \\w+`, 'gm'))].map((match) =>
      Number(match[1]),
    );
    const body = compact(withParts(source));
    const used = new Set(
      [...body.matchAll(new RegExp(`${kind}\\[(\\d)\\]`, 'g'))].map((match) => Number(match[1])),
    );
    const wrong =
      named.some((n, i) => n !== i + 1) ||
      [...used].some((n) => !named.includes(n)) ||
      named.some((n) => !used.has(n));
    if (wrong)
      throw new Error(
        `${file}: header names ${kind} ${named.join(', ')}, body uses ${[...used].sort().join(', ')}`,
      );
  }
  if (!/^-- Returns /m.test(source)) throw new Error(`${file}: the header has no "Returns" line`);
}

/**
 * A retry after NOSCRIPT may be too late for these, so their source is sent until the server has cached it: a
 * program may release without waiting for the reply and then disconnect, or block the event loop before it
 * reads the reply to its first renewal. A distant node's vote has to arrive within the ttl.
 */
const isSentOnce = (file) => /(^|-)(release|commit|guard-end|renew|vote)\.lua$/.test(file);

/** The text of each part or script that is included, by the name of its constant in the generated code. */
const shared = new Map();

/** Escapes text for a template literal. */
const escaped = (text) =>
  JSON.stringify(text)
    .slice(1, -1)
    .replace(/`|\$\{/g, '\\$&');

/** The contents of a template literal for `source`. It refers to constants, which are added to `used`. */
function templateOf(source, used) {
  const terms = source.split(/^ *--! (.+)$/m).map((piece, i) => {
    if (i % 2 === 0) return escaped(compact(piece));
    const name = piece.replace('script ', '');
    const isPart = name === piece;
    const constant = `${camelCase(name)}${isPart ? 'Part' : 'Script'}`;
    const text = isPart ? part(name) : readFileSync(new URL(`${name}.lua`, folder), 'utf8');
    shared.set(constant, templateOf(text, used));
    used.add(constant);
    return isPart
      ? `\${${constant}}`
      : `local function ${camelCase(name)}(KEYS, ARGV)\\n\${${constant}}\\nend`;
  });
  return terms.filter((term) => term !== '').join('\\n');
}

function entryOf(file, used) {
  const source = readFileSync(new URL(file, folder), 'utf8');
  const name = camelCase(file.replace('.lua', ''));
  checkHeader(file, source);
  const body = compact(withParts(withScripts(source)));
  const prelude = needsPrelude(body) ? REDIS_6_PRELUDE : '';
  const sha = createHash('sha1').update(prelude).update(body).digest('hex');
  const template = templateOf(source, used);
  const once = isSentOnce(file) ? '    once: true,\n' : '';
  return () => {
    const text = shared.has(`${name}Script`) ? `\${${name}Script}` : template;
    return `  ${name}: {\n    sha: '${sha}',\n    body: \`${prelude && `\${REDIS_6_PRELUDE}`}${text}\` as string,\n${once}  },\n`;
  };
}

const BANNER = '// Made by scripts/generate-lua.mjs from the .lua files in this folder. Do not edit.\n\n';
const files = readdirSync(folder)
  .filter((file) => file.endsWith('.lua'))
  .sort();
const [inLocks, inOthers] = [new Set(), new Set()];
const locks = files.filter((file) => !NOT_FOR_LOCKS.test(file)).map((file) => entryOf(file, inLocks));
const others = files.filter((file) => NOT_FOR_LOCKS.test(file)).map((file) => entryOf(file, inOthers));
const entries = (some) => some.map((entry) => entry()).join('');
const imported = [...inOthers].filter((name) => inLocks.has(name));
const declare = (names) =>
  names
    .map(
      (name) =>
        `${imported.includes(name) ? 'export ' : ''}const ${name}: string = \`${shared.get(name)}\`;\n`,
    )
    .join('');
const texts = {
  'generated.ts': `${BANNER}export const REDIS_6_PRELUDE: string = ${JSON.stringify(REDIS_6_PRELUDE)};\n${declare([...inLocks])}\nexport const scripts = {\n${entries(locks)}} as const;\n`,
  'generated-all.ts': `${BANNER}import { ${imported.join(', ')}, REDIS_6_PRELUDE, scripts as ofLocks } from './generated.ts';\n\n${declare([...inOthers].filter((name) => !inLocks.has(name)))}\nexport const scripts = {\n  ...ofLocks,\n${entries(others)}} as const;\n`,
};

for (const [name, text] of Object.entries(texts)) {
  const target = new URL(name, folder);
  if (!process.argv.includes('--check')) writeFileSync(target, text);
  else if (!existsSync(target) || readFileSync(target, 'utf8') !== text) {
    console.error(`${name} is out of date: run \`npm run generate\``);
    process.exitCode = 1;
  }
}
