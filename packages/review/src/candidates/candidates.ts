/**
 * The first pass: every place in a file that matches a pattern of `patterns.ts`. It follows no calls and no
 * paths.
 */

import type { Call, Code, Fn, Unit } from '../syntax/code.ts';
import { LUA, verbOfCall } from '../syntax/verbs.ts';
import { keyNameOf, namesIn, parts, walk } from '../syntax/walk.ts';
import type { Timeout } from '../timeout.ts';
import { OFF, words } from '../vocabulary.ts';
import { type Pattern, patternOf, timeoutOfCall } from './patterns.ts';
import { patternOfScript, timeoutOfScript } from './script-patterns.ts';

export interface Candidate {
  readonly file: string;
  readonly line: number;
  readonly pattern: Pattern;
  readonly timeout: Timeout;
  /** The identifiers in the key expression, or the name of the script. */
  readonly key: string;
  /** The name of the enclosing function. */
  readonly function: string;
  readonly call?: Call;
  /** The call goes to a store other than Redis. */
  readonly isOtherStore?: boolean;
  /** The longest literal part of the script, if the candidate is one. */
  readonly script?: string;
  /** All literal parts of the script. */
  readonly source?: string;
}

/** What this pass has to know about the rest of the project. */
interface Symbols {
  usesRedis(unit: Unit): boolean;
  takesRedlock(call: Call, unit: Unit): boolean;
  /** The command that the project calls by this name. */
  alias(name: string, unit: Unit): string | undefined;
  functions(name: string, unit: Unit): readonly Fn[];
  constant(name: string, unit: Unit): { readonly code: Code } | undefined;
}

/** The search of one file. */
interface Search {
  readonly unit: Unit;
  readonly symbols: Symbols;
  /** The calls and scripts that are listed already. A constant is also part of the top-level code. */
  readonly seen: Set<Code>;
  readonly isMeasured: (key: string) => boolean;
  readonly isLowered: (key: string) => boolean;
}

export function candidatesIn(unit: Unit, symbols: Symbols): Candidate[] {
  const search: Search = {
    unit,
    symbols,
    seen: new Set(),
    isMeasured: lazyLookup(() => measuredKeys(unit)),
    isLowered: lazyLookup(() => loweredKeys(unit)),
  };
  const bodies: (readonly [name: string, body: Code])[] = [
    ...[...unit.functions, ...unit.nested].map((fn) => [fn.name, fn.body] as const),
    ['', unit.top],
    ...unit.constants,
    ...unit.classes.flatMap(({ fields }) => [...fields]),
  ];
  return bodies.flatMap(([name, body]) => {
    const { nodes, scripts } = readBody(search, body, name);
    return [...scripts, ...callCandidates(search, nodes, name)];
  });
}

/** Collects the keys at the first lookup, because that takes a walk through the whole file. */
function lazyLookup(collect: () => Set<string>): (key: string) => boolean {
  let keys: Set<string> | undefined;
  return (key) => {
    keys ??= collect();
    return keys.has(key);
  };
}

/** The nodes of a body, and the candidates among its Lua scripts. A named function is a body of its own. */
function readBody({ unit, seen }: Search, body: Code, name: string): { nodes: Code[]; scripts: Candidate[] } {
  const nodes: Code[] = [];
  const scripts: Candidate[] = [];
  const visit = (code: Code, label: string): void => {
    if (code.is === 'function' && code.fn.name !== '') return;
    nodes.push(code);
    const literals = literalsOf(code);
    if (literals.length === 0 || !LUA.test(literals.join(''))) {
      const inner = code.is === 'assign' ? namesIn(code.target).join(' ') : label;
      for (const part of parts(code)) visit(part, inner);
      return;
    }
    if (seen.has(code)) return;
    seen.add(code);
    const script = literals.reduce((longest, one) => (one.length > longest.length ? one : longest));
    for (const one of scriptCandidate(unit.path, literals.join(''), label))
      scripts.push({ ...one, line: code.line + one.line - 1, function: name, script });
  };
  visit(body, name);
  return { nodes, scripts };
}

/** The calls in one body that match a pattern, given what else the body does. */
function callCandidates(search: Search, nodes: readonly Code[], name: string): Candidate[] {
  const { unit, symbols, seen, isMeasured, isLowered } = search;
  const { language, path: file } = unit;
  const calls = nodes.filter((code): code is Call => code.is === 'call' && !seen.has(code));
  const compares = nodes.some((code) => code.is === 'binary' && /^(<|>=)$/.test(code.op));
  const addsOne = nodes.some((code) => code.is === 'text' && isNumber(code.parts[1], 1));
  const nameOf = (call: Call): string => symbols.alias(call.name, unit) ?? call.name;
  const keysOf = (verbs: RegExp, among = calls): Set<string> =>
    new Set(
      among
        .filter((call) => verbs.test(verbOfCall(call, nameOf(call)) ?? call.name))
        .map((call) => keyNameOf(call, language)),
    );
  const around = {
    language,
    usesRedis: symbols.usesRedis(unit),
    name: words(name),
    mentionsNx: nodes.some(isNxOption),
    read: keysOf(/^(get|exists|has|read)$/),
    deleted: new Set([...keysOf(/^del$/), ...keysOf(/^(set|put|write)$/, calls.filter(turnsOff))]),
    countsKeys: compares && calls.some(listsKeys),
    isMeasured,
    isLowered,
    countsUp: compares && addsOne,
  };
  const found: Candidate[] = [];
  for (const call of calls) {
    const pattern = symbols.takesRedlock(call, unit) ? 'library' : patternOf(call, nameOf(call), around);
    if (pattern === undefined) continue;
    seen.add(call);
    const isChanged =
      call.spells && symbols.functions(call.name, unit).some(({ forwards }) => forwards?.verbatim === false);
    found.push({
      file,
      line: call.line,
      pattern,
      timeout: isChanged ? 'unknown' : timeoutOfCall(call, (one) => symbols.constant(one, unit)?.code),
      key: keyNameOf(call, language),
      function: name,
      call,
    });
  }
  return found;
}

function isNxOption(code: Code): boolean {
  if (code.is === 'constant') return /^nx$/i.test(String(code.value));
  return 'name' in code && /^nx$|if_?absent$|notexists$/i.test(code.name);
}

const isNumber = (code: Code | undefined, value: number): boolean =>
  code?.is === 'constant' && code.value === value;

/** `set(key, '0')` */
const turnsOff = ({ args }: Call): boolean =>
  args.slice(1, 3).some(({ value }) => value.is === 'constant' && OFF.test(String(value.value)));

/** `keys('job:*')` */
const listsKeys = (call: Call): boolean =>
  /^(keys|scan_iter)$/i.test(call.name) && namesIn(call).some((one) => one.endsWith('*'));

const isLength = (name: string): boolean => /^(len|length|size|count)$/.test(name);

/** The key expressions in `hlen(key)`, `llen(key)` and `len(hgetall(key))`. */
function measuredKeys({ functions, top, language }: Unit): Set<string> {
  const keys = new Set<string>();
  const collect = (code: Code, verbs: RegExp): void => {
    if (code.is === 'call' && verbs.test(verbOfCall(code, code.name) ?? ''))
      keys.add(keyNameOf(code, language));
  };
  for (const body of [top, ...functions.map((fn) => fn.body)]) {
    const variables = new Map<string, Code>();
    walk(body, (code) => {
      if (code.is === 'assign' && code.target.is === 'name') variables.set(code.target.name, code.value);
      collect(code, /^[hl]len$/);
      if ('name' in code && isLength(code.name))
        for (const part of parts(code)) collect(part, /^(hgetall|lrange)$/);
      // `jobs.length >= limit`, but not the usual check for an empty record.
      if (code.is === 'binary' && /^(<|>=)$/.test(code.op) && namesIn(code.left).some(isLength))
        for (const name of namesIn(code.left)) collect(variables.get(name) ?? code, /^(hgetall|lrange)$/);
    });
  }
  return keys;
}

/** The key expressions that are written by a function that subtracts 1, as in `set(key, count - 1)`. */
function loweredKeys({ functions, language }: Unit): Set<string> {
  return new Set(
    functions.flatMap(({ body }) => {
      const written: string[] = [];
      let subtracts = false;
      walk(body, (code) => {
        if (code.is === 'binary') subtracts ||= code.op === '-' && isNumber(code.right, 1);
        if (code.is === 'text') subtracts ||= isNumber(code.parts[1], -1);
        if (code.is === 'call' && /^(h?set|p?setex)$/.test(verbOfCall(code, code.name) ?? ''))
          written.push(keyNameOf(code, language));
      });
      return subtracts ? written : [];
    }),
  );
}

export function literalsOf(code: Code): string[] {
  if (code.is === 'constant') return typeof code.value === 'string' ? [code.value] : [];
  if (code.is === 'list')
    return code.items.every(({ is }) => is === 'constant') ? code.items.flatMap(literalsOf) : [];
  return code.is === 'text' || (code.is === 'binary' && code.op === '.')
    ? parts(code).flatMap(literalsOf)
    : [];
}

const WRITE_COMMAND = /['"]([hmp]*set|[zs]add|h?incr|decr)/i;

/** The script as a candidate, at the line of its first write, or nothing. */
export function scriptCandidate(file: string, script: string, name: string): Candidate[] {
  const pattern = patternOfScript(script);
  if (pattern === undefined) return [];
  const line =
    1 +
    Math.max(
      0,
      script.split('\n').findIndex((text) => WRITE_COMMAND.test(text)),
    );
  return [
    {
      file,
      line,
      pattern,
      timeout: timeoutOfScript(script),
      key: name,
      function: '',
      script,
      source: script,
    },
  ];
}

const SET_NX_CALL = /(\.|->|::)((set_?nx|setIfAbsent)\w*\(|set\(.{0,200}\bnx\b)/i;
/** A REST API such as Upstash's takes the command as a path, or as an array in the body. */
const SET_NX_PATH = /['"`/](setnx\/|set\/.{0,200}[/?&]nx\b)/i;
const SET_NX_ARRAY = /\[\s*['"](setnx['"]|set['"].{0,200}['"]nx['"])/i;
const HTTP = /\bfetch\(|axios|requests\.|httpx|REST_(API_)?URL/;
const BLOCK_COMMENT = /(?<=^|\s|\*\/)\/\*[\s\S]*?\*\//g;
const COMMENT_LINE = /^\s*(\/\/|#|--|>>>|\/?\*)/;
/** `'EX', ttl`, `/ex/30` or `ex=30` */
const EXPIRY_OPTION = /['"/][ep]x(['"]\s*,|\/)|\b[ep]x\W{1,6}[1-9]/i;

/** The lines that look like SET NX: a safety net for syntax errors and for syntax that is not translated. */
export function textCandidates(file: string, text: string): Candidate[] {
  const code = text.replace(BLOCK_COMMENT, (comment) => comment.replace(/./g, ''));
  const forms = [SET_NX_CALL, SET_NX_PATH, ...(HTTP.test(code) ? [SET_NX_ARRAY] : [])];
  return code.split('\n').flatMap((line, i): Candidate[] =>
    forms.some((form) => form.test(line)) && !COMMENT_LINE.test(line)
      ? [
          {
            file,
            line: i + 1,
            pattern: 'set-nx',
            timeout: EXPIRY_OPTION.test(line) ? 'yes' : 'unknown',
            key: '',
            function: '',
          },
        ]
      : [],
  );
}
