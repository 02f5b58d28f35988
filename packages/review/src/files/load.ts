/** Reads the files and parses those that may involve a lock. */

import { groupBy, push } from '../multimap.ts';
import type { Unit } from '../syntax/code.ts';
import { parse, prepare } from '../syntax/parse.ts';
import { TooDeepError } from '../syntax/tree.ts';
import { LUA } from '../syntax/verbs.ts';
import { definesFunction } from '../syntax/walk.ts';
import { LOCK_KEY, REDIS, words } from '../vocabulary.ts';
import type { SourceFile } from './find.ts';
import { isGenerated, isMinified } from './foreign.ts';
import { DJANGO } from './framework.ts';
import { readSource, type Skipped } from './read.ts';

export interface Source extends SourceFile {
  readonly text: string;
  /** Absent for Lua, which is parsed where it is sent. */
  readonly unit?: Unit;
  /** The lines of its syntax errors in code that may concern a lock. */
  readonly brokenLines: readonly number[];
}

export interface Loaded {
  readonly sources: readonly Source[];
  readonly lines: number;
  readonly skipped: ReadonlyMap<Skipped, readonly string[]>;
  readonly unreadLines: ReadonlyMap<string, readonly number[]>;
  readonly usesDjango: boolean;
}

/** A test or example is parsed only if it may acquire something itself. */
const ACQUIRES =
  /set_?nx|\bnx\b|if_?absent|not_?exists?\b|unless_exist|getset|locktake|[zs]add|[lrs]pop|(in|de)cr(by)?\b|\.lock\(|redis\.call|cache(\W|\b[^;]{0,60}[.>:]\s*)(add|write|lock)|set(ex)?\(.{0,30}(?<![bc])lock/i;
/** Production code is also parsed if it may call a lock, release one, or define its key. */
const RELATED =
  /(?<![bc])lock|mutex|semaphore|acquire|\blease|[.>:]\w*(incr|bump)|cache(\W|\b[^;]{0,60}[.>:]\s*)(del|evict|forget|remove)|stringincrement|\.lua\b/i;

const LOCK_WORD = /(?<![bc])lock(?!file)|mutex|semaphore|\bnx\b/i;
const SET_NX_OR_REDLOCK = /\bset_?nx|setIfAbsent|redlock|\bset\b.{0,200}\bnx\b/i;

/** Whether a file that cannot be parsed deserves a mention. */
function mayLock(text: string): boolean {
  return SET_NX_OR_REDLOCK.test(text) || (REDIS.test(text) && LOCK_WORD.test(text));
}

/** The first line that may take a lock, or else the first that mentions one. */
function firstLockLine(text: string): number {
  const lines = text.split('\n');
  return lines.findIndex(mayLock) + 1 || lines.findIndex((line) => LOCK_WORD.test(line)) + 1 || 1;
}

const LOCK_COMMAND =
  /[.>:](set|del|unlink|p?expire|eval|script|(in|de)cr|[zs](add|rem)|key(del|exp)|string(set|incr|decr))\w*\(/i;

/** A call of a lock's helper, or of a storage wrapper with a lock's key. */
const LOCK_CALL =
  /(acquire|release|try|with)_?(lock|mutex)\w*\(|(cache|store|storage|db)\w*\W{1,2}\w+\(.{0,80}((?<![bc])lock|mutex|semaphore)/i;
const CLIENT_NAME = /(redis|jedis|client|conn|cache|db|\br)\w*\W/i;

/** Whether a part of a file may take, extend or release a lock. */
function concernsLock(part: string, file: string): boolean {
  if (mayLock(part) || LUA.test(part) || LOCK_CALL.test(part)) return true;
  const sends = CLIENT_NAME.test(part) && LOCK_COMMAND.test(part);
  return REDIS.test(file) && (sends || LOCK_KEY.test(words(part)) || /acquire|unlock/i.test(part));
}

const DECORATOR = /^[ \t]*@(?:\w+\.)*(\w+)/gm;

/** The names of the functions and classes that may be decorators. */
function decoratorsIn(sources: readonly Source[]): Set<string> {
  const definitions = sources.flatMap(({ unit }) => [
    ...(unit?.functions.filter(({ body }) => definesFunction(body)) ?? []),
    ...(unit?.classes.filter(({ methods }) => methods.has('__call__')) ?? []),
  ]);
  return new Set(definitions.map(({ name }) => name));
}

/** Parses the files that mention one of the names. */
async function filesUsing(names: readonly string[], files: readonly SourceFile[]): Promise<Source[]> {
  if (names.length === 0) return [];
  const mention = new RegExp(`\\b(${names.join('|')})\\b`);
  const found: Source[] = [];
  for (const file of files) {
    const read = readSource(file.path, file.named);
    if ('text' in read && mention.test(read.text)) found.push(await parsed(file, read.text));
  }
  return found;
}

const REDIS_IN_MINIFIED_CODE = /\b(io)?redis|valkey|upstash|\bsetnx/i;
/** `jobLock` and `syncLock`, which `RELATED` takes for "block" and "clock". */
const CAMEL_CASE_LOCK = /[bc]Lock/;

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: one linear pass that sorts each file.
export async function load(
  files: readonly SourceFile[],
  unsupported: readonly string[],
  onFile: (done: number) => void,
): Promise<Loaded> {
  const sources: Source[] = [];
  const skipped = new Map<Skipped, string[]>();
  const unreadLines = new Map<string, readonly number[]>();
  const skipSuspect = (reason: Skipped, path: string, text: string): void => {
    push(skipped, reason, path);
    unreadLines.set(path, [firstLockLine(text)]);
  };
  const decorators = new Set<string>();
  // Such a file may take a lock through a decorator, without a word about it.
  const others: SourceFile[] = [];
  let lines = 0;
  let usesDjango = false;
  await prepare('lua');
  for (const [i, file] of files.entries()) {
    onFile(i);
    const read = readSource(file.path, file.named);
    if ('skipped' in read) {
      push(skipped, mayLock(read.strings ?? '') ? 'binary or UTF-16 without a BOM' : read.skipped, file.path);
      continue;
    }
    const { text } = read;
    if (!file.named && isGenerated(file.path, text)) {
      push(skipped, 'generated', file.path);
      continue;
    }
    if (!file.named && file.language === 'javascript' && isMinified(text)) {
      // Short words such as `nx` also occur as minified names.
      if (REDIS_IN_MINIFIED_CODE.test(text) && mayLock(text)) skipSuspect('minified', file.path, text);
      continue;
    }
    usesDjango ||= file.language === 'python' && DJANGO.test(text);
    lines += text.split('\n').length;
    const mayDecorate =
      file.context === undefined && /^(python|typescript|javascript|tsx)$/.test(file.language);
    if (mayDecorate) for (const [, name = ''] of text.matchAll(DECORATOR)) decorators.add(name);
    if (file.language === 'lua') {
      if (LUA.test(text)) sources.push({ ...file, text, brokenLines: [] });
    } else if (
      (file.context === undefined &&
        (REDIS.test(text) || RELATED.test(text) || CAMEL_CASE_LOCK.test(text))) ||
      ACQUIRES.test(text)
    )
      sources.push(await parsed(file, text));
    else if (mayDecorate) others.push(file);
  }
  const lockers = decoratorsIn(sources.filter(({ text }) => ACQUIRES.test(text) || LOCK_CALL.test(text)));
  const used = [...decorators].filter((name) => lockers.has(name));
  for (const source of await filesUsing(used, others)) sources.push(source);
  for (const path of unsupported) {
    const read = readSource(path);
    if ('text' in read && !isGenerated(path, read.text) && mayLock(read.text))
      skipSuspect('unsupported language', path, read.text);
  }
  for (const { path, brokenLines } of sources) if (brokenLines.length > 0) unreadLines.set(path, brokenLines);
  return { sources, lines, skipped, unreadLines, usesDjango };
}

async function parsed(file: SourceFile, text: string): Promise<Source> {
  await prepare(file.language);
  try {
    const { unit, unparsed } = parse(file.path, file.language, text);
    const brokenLines = groupBy(unparsed, (part) => part.text).flatMap(([first]) =>
      concernsLock(first.text, text) ? first.line : [],
    );
    return { ...file, text, unit, brokenLines };
  } catch (error) {
    if (error instanceof TooDeepError)
      return { ...file, text, brokenLines: concernsLock(text, text) ? [firstLockLine(text)] : [] };
    throw error;
  }
}
