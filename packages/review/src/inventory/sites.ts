/**
 * What the syntax alone says about each call: its key, what becomes of its reply, and whether the key is
 * removed anywhere. This is the evidence for the places that the interpreter could not trace.
 */

import type { SymbolTable } from '../analysis/symbols/symbols.ts';
import { COLLECTION } from '../analysis/values/collection.ts';
import { pattern } from '../analysis/values/value.ts';
import { push } from '../multimap.ts';
import { hasLiteral } from '../rules/hold.ts';
import type { Call, Code, Fn, Unit } from '../syntax/code.ts';
import { RAW, verbOf, verbOfCall } from '../syntax/verbs.ts';
import { bareCalls, namesIn, parts, walk } from '../syntax/walk.ts';
import { REMOVE, words } from '../vocabulary.ts';
import { keyText, type Resolve } from './keys.ts';

/** A call, with or without arguments. */
export interface Use {
  /** The function that makes the call. */
  readonly fn: Fn;
  readonly line: number;
  readonly reply: 'tested' | 'returned' | 'ignored';
}

export interface Site extends Use {
  readonly call: Call;
  readonly file: string;
  /** The command, or else the method's name, as words. */
  readonly verb: string;
  readonly key: string;
  /** The identifiers in the key expression, as words. */
  readonly keyName: string;
  /** The next argument, which is the key if the first names a table or a namespace. */
  readonly field: string;
  readonly keyIsParameter: boolean;
  /** The receiver is a collection in this process. */
  readonly isLocal: boolean;
  /** The reply is compared with a limit, or with 1. */
  readonly limited: boolean;
  /** The calls in the same function. */
  readonly siblings: readonly Site[];
  /** Finds what a name in its arguments stands for. */
  readonly resolve: Resolve;
}

export class Sites {
  readonly all: Site[] = [];
  readonly #byCall = new Map<Call, Site>();
  readonly #byName = new Map<string, Site[]>();
  readonly #uses = new Map<string, Use[]>();
  readonly #removalsByKey = new Map<string, Site[]>();
  readonly #byKey = new Map<string, Site[]>();
  /** The names of the functions whose result is compared with a limit. */
  readonly #compared = new Set<string>();

  constructor(units: readonly Unit[], symbols: SymbolTable) {
    for (const unit of units) {
      const top: Fn = { name: '', parameters: [], body: unit.top, line: 1, unit, decorators: [] };
      for (const fn of [...unit.functions, ...unit.nested, top])
        for (const site of sitesIn(fn, symbols, this.#compared, this.#uses))
          if (!this.#byCall.has(site.call)) this.#add(site);
    }
  }

  #add(site: Site): void {
    this.all.push(site);
    this.#byCall.set(site.call, site);
    push(this.#byName, site.call.name, site);
    if (site.isLocal) return;
    push(this.#byKey, idOf(site), site);
    if (isRemoval(site)) push(this.#removalsByKey, idOf(site), site);
  }

  of(call: Call | undefined): Site | undefined {
    return call && this.#byCall.get(call);
  }

  /** By name alone. */
  callersOf(fn: Fn): readonly Site[] {
    return (this.#byName.get(fn.name) ?? []).filter((site) => site.fn !== fn);
  }

  /** Like `callersOf`, but includes the calls without arguments. */
  usesOf(fn: Fn): readonly Use[] {
    return (this.#uses.get(fn.name) ?? []).filter((use) => use.fn !== fn);
  }

  onKey(place: Pick<Site, 'file' | 'key'>): readonly Site[] {
    return this.#byKey.get(idOf(place)) ?? [];
  }

  /** Whether some code reads the key's size, and it or its caller compares that with a limit. */
  hasLimit(change: Site): boolean {
    const readsSize = ({ verb, field }: Site): boolean =>
      /^(get|[sz]card|zcount|zrank|[hl]len)$/.test(verb) || (verb === 'hget' && field === change.field);
    // Elsewhere, the members are usually listed to be shown.
    const listsFirst = ({ verb, fn, call, limited }: Site): boolean =>
      /^(smembers|hgetall|[zl]range|zrangebyscore)$/.test(verb) &&
      limited &&
      fn === change.fn &&
      call.line <= change.call.line;
    // A function that checks and removes, but does not add, trims the collection.
    const trims = (fn: Fn): boolean =>
      fn !== change.fn && this.removalsOf(change).some((removal) => removal.fn === fn);
    return this.onKey(change).some(
      (site) =>
        (readsSize(site) || listsFirst(site)) &&
        !trims(site.fn) &&
        (site.limited || (site.reply !== 'ignored' && this.#compared.has(site.fn.name))),
    );
  }

  /** The calls that delete this key, decrement it, or remove a member from it. */
  removalsOf(place: Pick<Site, 'file' | 'key'>): readonly Site[] {
    return (this.#removalsByKey.get(idOf(place)) ?? []).filter((site) => site !== place);
  }
}

const CONSTANT_OR_KEY_BUILDER = /[A-Z]{4}|\w{9}\(\)/;

/**
 * A key without a literal part identifies something only within its file, unless a constant or a function
 * makes it.
 */
function idOf({ file, key }: Pick<Site, 'file' | 'key'>): string {
  if (hasLiteral(key)) return pattern(key);
  return CONSTANT_OR_KEY_BUILDER.test(key) ? key : `${file} ${key}`;
}

export function isRemoval({ verb, call }: Site): boolean {
  const step = call.args.at(-1)?.value;
  const isNegative =
    step?.is === 'constant' ? Number(step.value) < 0 : step?.is === 'call' && step.name === 'negate';
  return REMOVE.test(verb) || (isNegative && call.args.length > 1);
}

/** The names in a key expression, as words. Of nested calls, only the outermost counts. */
function keyWordsOf(key: Code): string {
  return key.is === 'call' && key.args.some(({ value }) => value.is === 'call')
    ? words(key.name)
    : words(...namesIn(key));
}

/** Also adds to `compared` and `uses`, since a call without arguments is no site. */
function sitesIn(fn: Fn, symbols: SymbolTable, compared: Set<string>, uses: Map<string, Use[]>): Site[] {
  const { unit } = fn;
  const nodes: Code[] = [];
  const collect = (code: Code): void => {
    if (code.is === 'function' && code.fn.name !== '') return;
    nodes.push(code);
    for (const part of parts(code)) collect(part);
  };
  collect(fn.body);
  const assignments = nodes.filter((code) => code.is === 'assign');
  const tested = flowingInto(nodes.flatMap(conditionsOf), assignments);
  const limited = flowingInto(nodes.filter(isLimitCheck), assignments);
  const isParameter = (name: string): boolean => fn.parameters.some((one) => one.name === name);
  // A reply also leaves the function in a field or an output parameter.
  const escapes = (target: Code): boolean =>
    target.is === 'list'
      ? target.items.some(escapes)
      : target.is === 'member' ||
        (target.is === 'name' && (isParameter(target.name) || fn.owner?.types.has(target.name) === true));
  const returned = flowingInto(
    [
      ...nodes.flatMap((code) => (code.is === 'return' ? (code.value ?? []) : [])),
      ...assignments.flatMap(({ target, value }) => (escapes(target) ? value : [])),
      ...resultOf(fn),
    ],
    assignments,
  );
  const resolver =
    (line: number): Resolve =>
    (name, isCall) => {
      if (isCall) {
        const [builder, other] = symbols.nearest(symbols.functions(name, unit), unit);
        const last = builder?.body.is === 'block' ? builder.body.items.at(-1) : builder?.body;
        return other ? undefined : last?.is === 'return' ? last.value : last;
      }
      return (
        assignments.findLast(
          ({ target, line: at }) => at <= line && target.is === 'name' && target.name === name,
        )?.value ??
        (isParameter(name) ? undefined : (fn.owner?.fields.get(name) ?? symbols.constant(name, unit)?.code))
      );
    };
  const replyOf = (call: Code): Site['reply'] =>
    tested.has(call) || (call.is === 'call' && call.args.at(-1)?.value.is === 'function')
      ? 'tested'
      : returned.has(call)
        ? 'returned'
        : 'ignored';
  const calls = nodes.filter((code) => code.is === 'call');
  for (const call of [...calls, ...bareCalls(fn)])
    push(uses, call.name, { fn, line: call.line, reply: replyOf(call) });
  // `redis.set` is a SET, even if the file also has `set = promisify(client.hset)`.
  const nameOf = ({ name }: Call): string => (verbOf(name) ? name : (symbols.alias(name, unit) ?? name));
  const siblings: Site[] = [];
  for (const call of calls) {
    if (limited.has(call)) compared.add(call.name);
    const command = verbOfCall(call, nameOf(call));
    const [key, field] = operandsOf(call);
    if (key === undefined || call.makes) continue;
    const resolve = resolver(call.line);
    const receiver = call.of && 'name' in call.of && call.of.is !== 'call' ? call.of.name : '';
    // The replies of a pipeline come from the call that executes it.
    const batch = /pipe|multi|^tx$|batch/i.test(receiver)
      ? calls.find(({ name, line }) => /^exec/i.test(name) && line >= call.line)
      : undefined;
    siblings.push({
      call,
      file: unit.path,
      fn,
      line: call.line,
      verb: command ?? words(call.name),
      key: keyText(key, resolve),
      keyName: keyWordsOf(key),
      field: field ? keyText(field, resolve) : '',
      keyIsParameter: key.is === 'name' && isParameter(key.name),
      isLocal:
        /^((local|session)Storage|Interlocked|atomic)$/.test(receiver) ||
        /Local$/.test(call.name) ||
        isCollection(receiver ? resolve(receiver, false) : undefined),
      reply: batch && command === 'sadd' ? 'ignored' : replyOf(batch ?? call),
      limited: limited.has(batch ?? call) || call.args.at(-1)?.value.is === 'function',
      siblings,
      resolve,
    });
  }
  return siblings;
}

/** The arguments from the key on: without a context, a connection or the command's name. */
export function operandsOf(call: Call): readonly Code[] {
  const { name, args, spells } = call;
  if (spells !== undefined) return spells.operands;
  const isRaw = RAW.test(name) && verbOfCall(call, name) !== undefined;
  const values = args.map(({ value }) => value);
  const isPrefix = (code: Code | undefined): boolean =>
    code !== undefined &&
    code.is !== 'constant' &&
    code.is !== 'text' &&
    /^(ctx|context|conn|redis|client)$|^context (Background|TODO)$|Context$/.test(namesIn(code).join(' '));
  return values.slice(Number(isPrefix(values[0])) + Number(isRaw));
}

function isCollection(code: Code | undefined): boolean {
  return code?.is === 'call' ? COLLECTION.test(code.name) : code?.is === 'list';
}

function conditionsOf(code: Code): Code[] {
  if (code.is === 'if' || code.is === 'loop') return code.test ? [code.test] : [];
  return code.is === 'not' || (code.is === 'binary' && /^([<>]=?|[=!]=)$/.test(code.op)) ? [code] : [];
}

function isLimitCheck(code: Code): boolean {
  if (code.is !== 'binary') return false;
  const isBound = (side: Code): boolean =>
    side.is === 'constant'
      ? Number(side.value) === 1
      : 'name' in side && /\b(max|limit|capacity)\b/.test(words(side.name));
  return /^[<>]=?$/.test(code.op) || (/^[=!]=$/.test(code.op) && [code.left, code.right].some(isBound));
}

/** The expression that a function returns without saying so. */
function resultOf({ body, unit }: Fn): Code[] {
  if (body.is !== 'block') return [body];
  return unit.language === 'ruby' ? body.items.slice(-1) : [];
}

/** Calls whose result stands for their argument. */
const CONVERSION =
  /^(Number|Boolean|parse\w*|int(val|64)?|bool|string|long|equals|isTrue|valueOf|to_?i(nt\d*)?|all|resolve|loads|json_decode|len|count)$/i;

/** The nodes of these expressions, and of those that are assigned to the variables in them. */
function flowingInto(sinks: readonly Code[], assignments: readonly (Code & { is: 'assign' })[]): Set<Code> {
  const [nodes, names] = [new Set<Code>(), new Set<string>()];
  const add = (code: Code): void => {
    if (code.is === 'function' || nodes.has(code)) return;
    nodes.add(code);
    if (code.is === 'name' && !/^(err|_)$/.test(code.name)) names.add(code.name);
    if (code.is === 'object' || code.is === 'text' || (code.is === 'binary' && /^[/%]$/.test(code.op)))
      return;
    const inputs = code.is === 'call' && !CONVERSION.test(code.name) ? [code.of] : parts(code);
    for (const part of inputs) if (part) add(part);
  };
  sinks.forEach(add);
  for (const { target, value } of assignments.toReversed())
    walk(target, (code) => {
      if (code.is === 'name' && names.has(code.name)) add(value);
    });
  return nodes;
}
