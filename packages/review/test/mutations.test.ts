/**
 * Changes the cases in ways whose effect is known, so that no labels are needed: a lock without a timeout never
 * gets "yes", a timeout that only moves stays "yes", and code with a bug never gets an all-clear.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { beforeAll, expect, test, vi } from 'vitest';
import { temporaryFolder } from '../../testkit/src/index.ts';
import { summary } from '../src/report/summary.ts';
import { type Scan, scan } from '../src/scan.ts';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

const SEED = Number(process.env.HOLDFAST_REVIEW_SEED ?? 1);
let state = SEED;
function pick<Item>(items: readonly Item[]): Item {
  state = (state * 48_271) % 2_147_483_647;
  return items[state % items.length] as Item;
}

interface Case {
  readonly name: string;
  readonly text: string;
}

function review({ name, text }: Case): Promise<Scan> {
  const file = join(temporaryFolder(), name);
  writeFileSync(file, text);
  return scan([file]);
}

const cases: (Case & { readonly before: Scan })[] = [];
beforeAll(async () => {
  const folder = new URL('cases/', import.meta.url);
  for (const name of readdirSync(folder).sort()) {
    const text = readFileSync(new URL(name, folder), 'utf8');
    cases.push({ name, text, before: await review({ name, text }) });
  }
});

interface Syntax {
  /** Matches the amount of an expiry, in the clients that take an empty one for none. */
  readonly amount?: RegExp;
  readonly nothing: string;
  readonly choice: (a: string, b: string) => string;
  /** Adds `MOVED` as a constant, and `moved(…)` as a function whose parameter has this default. */
  readonly define: (text: string, value: string) => string;
  readonly constant?: string;
}

const ternary = (a: string, b: string): string => `(production ? ${a} : ${b})`;
const inClass = (text: string, members: string): string => text.replace(/\bclass [^{]*\{/, `$& ${members}`);
const JAVASCRIPT: Syntax = {
  amount: /(?<=\b[EP]X: )[\w.]+/,
  nothing: 'undefined',
  choice: ternary,
  define: (text, value) => `const MOVED = ${value}; function moved(x = ${value}) { return x; }\n${text}`,
};
const SYNTAX: Readonly<Record<string, Syntax>> = {
  '.js': JAVASCRIPT,
  '.mjs': JAVASCRIPT,
  '.ts': JAVASCRIPT,
  '.py': {
    amount: /(?<=(set|add|[lL]ock)\(.*\b(ex|px|timeout)=)[\w.]+(?=[,)])/,
    nothing: 'None',
    choice: (a, b) => `(${a} if production else ${b})`,
    define: (text, value) => `MOVED = ${value}\ndef moved(x=${value}):\n    return x\n${text}`,
  },
  '.rb': {
    amount: /(?<=\b(ex|px|expires_in): )[\w.@]+/,
    nothing: 'nil',
    choice: ternary,
    define: (text, value) => `MOVED = ${value}\ndef moved(x = ${value})\n  x\nend\n${text}`,
  },
  '.go': {
    amount: /(?<=SetNX\(.*, )\d+ ?\* ?time\.\w+(?=\))/,
    nothing: '0',
    choice: (a, b) => `func() time.Duration { if production { return ${a} }; return ${b} }()`,
    define: (text, value) => `${text}\nvar MOVED = ${value}\nfunc moved() time.Duration { return ${value} }`,
  },
  '.php': {
    amount: /(?<=Cache::(lock|add)\(.*, )\d+(?=\))/,
    nothing: 'null',
    choice: (a, b) => `($production ? ${a} : ${b})`,
    define: (text, value) => `${text}\nconst MOVED = ${value};\nfunction moved($x = ${value}) { return $x; }`,
  },
  '.cs': {
    amount: /(?<=StringSet\w*\(.*, )TimeSpan\.\w+\(\d+\)/,
    nothing: 'null',
    choice: ternary,
    define: (text, value) =>
      inClass(
        text,
        `static TimeSpan? MOVED = ${value}; static TimeSpan? moved(TimeSpan? x = ${value}) { return x; }`,
      ),
  },
};

/** The case with `value` as its expiry, written in place, as a constant, and as a default. */
function withExpiry({ name, text }: Case, value: string): Case[] {
  const { amount, define } = SYNTAX[extname(name)] as Syntax;
  const using = (code: string): string => text.replace(amount as RegExp, () => code);
  return [using(value), define(using('MOVED'), value), define(using('moved()'), value)].map((one) => ({
    name,
    text: one,
  }));
}

const timeouts = ({ inventory }: Scan): string =>
  inventory.flatMap(({ status, timeout }) => (status === 'not-a-lock' ? [] : timeout)).join();
const isClear = (done: Scan): boolean => /No (bugs|locks) found/.test(summary(done).join());
const expiring = () =>
  cases.filter(
    ({ name, text, before }) =>
      SYNTAX[extname(name)]?.amount?.test(text) &&
      timeouts(before) === 'yes' &&
      // These locks are also ended by something other than the amount.
      !/expire\(/i.test(text) &&
      !before.findings.some(({ fault }) => fault === 'client-clock'),
  );

async function failing(mutants: readonly Case[], isRight: (done: Scan) => boolean): Promise<string[]> {
  const wrong: string[] = [];
  for (const mutant of mutants)
    if (!isRight(await review(mutant))) wrong.push(`${mutant.name}\n${mutant.text}`);
  return wrong;
}

test(`a lock that may have no timeout never gets "yes" (seed ${SEED})`, async () => {
  const mutants = expiring().flatMap((one) => {
    const { nothing, choice } = SYNTAX[extname(one.name)] as Syntax;
    return [nothing, choice('30', nothing), choice(nothing, '30')].map((value) =>
      pick(withExpiry(one, value)),
    );
  });
  expect(mutants.length).toBeGreaterThan(50);
  expect(await failing(mutants, (done) => /^(no|unknown)$/.test(timeouts(done)) && !isClear(done))).toEqual(
    [],
  );
});

test(`a timeout that only moves stays "yes" (seed ${SEED})`, async () => {
  const mutants = expiring().flatMap((one) => {
    const { choice } = SYNTAX[extname(one.name)] as Syntax;
    return ['30', choice('30', '60')].map((value) => pick(withExpiry(one, value)));
  });
  expect(mutants.length).toBeGreaterThan(30);
  expect(await failing(mutants, (done) => timeouts(done) === 'yes')).toEqual([]);
});

const NAMES = ['apply', 'finish', 'proceed', 'setLifetime', 'resetTimer', 'touch', 'perform'];
const METHOD =
  /(?<=\b(?:def|function|fun|func(?: \([^)]*\))?|async|void|boolean|bool|Task(?:<\w+>)?) )\w+(?=\()/g;

/** Gives one of the file's functions a name that says nothing about locks. */
function renamed({ name, text }: Case): Case[] {
  const methods = (text.match(METHOD) ?? []).filter((one) => !/^(__|initialize|Dispose|close)/.test(one));
  if (methods.length === 0) return [];
  const call = new RegExp(`\\b${pick(methods)}(?=\\()`, 'g');
  return [{ name, text: text.replace(call, pick(NAMES)) }];
}

const CLIENT =
  /(?<![\w.>$@:])(redis|client|r|rdb|jedis|db|conn|REDIS)(?=\.[a-zA-Z]+\()(?!\.(p?call|Redis|New))/g;

/** Reaches the client through a call, or through a constant that may be missing or a stand-in. */
function wrapped({ name, text }: Case): Case[] {
  const client = text.match(CLIENT)?.[0];
  const syntax = SYNTAX[extname(name)];
  if (client === undefined) return [];
  const traced = text.replace(CLIENT, 'traced($1)');
  if (syntax === undefined || !/\.(py|rb|m?js|ts)$/.test(name)) return [{ name, text: traced }];
  const choice = syntax.choice(pick([syntax.nothing, '{}']), client);
  return [{ name, text: pick([traced, syntax.define(text.replace(CLIENT, 'MOVED'), choice)]) }];
}

test.for([
  ['a function is renamed', renamed],
  ['the client is wrapped', wrapped],
] as const)(`code with a bug never gets an all-clear if %s (seed ${SEED})`, async ([, mutate]) => {
  const mutants = cases.filter(({ before }) => before.findings.length > 0).flatMap(mutate);
  expect(mutants.length).toBeGreaterThan(30);
  expect(await failing(mutants, (done) => !isClear(done))).toEqual([]);
});
