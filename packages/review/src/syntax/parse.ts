/** Parses source text into `Code` with tree-sitter's WebAssembly parsers. */
import { readFile } from 'node:fs/promises';
import { brotliDecompressSync } from 'node:zlib';
import { Language as Grammar, type Node, Parser } from 'web-tree-sitter';
import { grammarFile } from '../own-files.ts';
import type { Code, Language, Unit } from './code.ts';
import { erased } from './erasure.ts';
import { CSHARP } from './languages/csharp.ts';
import { GO } from './languages/go.ts';
import { JAVA } from './languages/java.ts';
import { JAVASCRIPT } from './languages/javascript.ts';
import { KOTLIN } from './languages/kotlin.ts';
import { LUA } from './languages/lua.ts';
import { PHP } from './languages/php.ts';
import { PYTHON } from './languages/python.ts';
import { RUBY } from './languages/ruby.ts';
import { Reader, type Rules } from './reader.ts';
import { lineCounter, plainTree, type Tree } from './tree.ts';
import { withoutWrappers } from './wrappers.ts';

const RULES: Readonly<Record<Language, Rules>> = {
  javascript: JAVASCRIPT,
  typescript: JAVASCRIPT,
  tsx: JAVASCRIPT,
  python: PYTHON,
  java: JAVA,
  kotlin: KOTLIN,
  go: GO,
  php: PHP,
  ruby: RUBY,
  csharp: CSHARP,
  lua: LUA,
};

const parsers = new Map<Language, Parser>();
let started: Promise<void> | undefined;

/** Loads the language's grammar. Required before `parse`. */
export async function prepare(language: Language): Promise<void> {
  if (parsers.has(language)) return;
  started ??= Parser.init();
  await started;
  const grammar = brotliDecompressSync(await readFile(grammarFile(language)));
  const parser = new Parser();
  parser.setLanguage(await Grammar.load(grammar));
  parsers.set(language, parser);
}

export interface Parsed {
  readonly unit: Unit;
  /** For each syntax error, its line and the source of the function or statement around it. */
  readonly unparsed: readonly { readonly line: number; readonly text: string }[];
}

/** Captures the file and the variable of a `//go:embed` directive. */
const EMBEDDED_LUA_FILE = /\/\/go:embed\s+(\S+\.lua)\s+(?:var\s+)?(\w+)/g;

export function parse(path: string, language: Language, source: string): Parsed {
  // Not every grammar knows a shebang.
  const blanked = source.replace(/^#!.*/, (line) => ' '.repeat(line.length));
  const code = language === 'typescript' || language === 'tsx' ? withoutUsing(blanked) : blanked;
  const first = treeOf(code, language, source);
  const mended = erased(first.tree, code, language);
  const { tree, unparsed } = mended === undefined ? first : treeOf(mended, language, source);
  const reader = new Reader(path, language, source, RULES[language]);
  reader.unit.top = reader.code(withoutWrappers(tree, source, language));
  for (const [name, value] of constantsOf(reader.unit.top))
    if (!reader.unit.constants.has(name)) reader.unit.constants.set(name, value);
  if (language === 'go')
    for (const [, file = '', name = ''] of source.matchAll(EMBEDDED_LUA_FILE))
      reader.unit.constants.set(name, { is: 'constant', value: file, line: 1 });
  return { unit: reader.unit, unparsed };
}

/** `code` is what the grammar gets. It has the offsets of `source`, but may lack some of its line breaks. */
function treeOf(code: string, language: Language, source: string): Pick<Parsed, 'unparsed'> & { tree: Tree } {
  const parsed = parsers.get(language)?.parse(code);
  if (!parsed) throw new Error(`no parser for ${language}`);
  try {
    const tree = plainTree(parsed, source);
    const lineAt = lineCounter(source);
    const unparsed = errorsIn(parsed.rootNode).map((error) => ({
      line: lineAt(error.startIndex),
      text: surroundingsOf(error, source),
    }));
    return { tree, unparsed };
  } finally {
    parsed.delete();
  }
}

const USING_KEYWORD = /(?<=^|[\s;{])(await +)?using(?= +[\w$]+ *[=:])/g;

/**
 * TypeScript's grammar knows only the simplest `using`, so it is given a `const` of the same length. The
 * reader still sees the original text.
 */
function withoutUsing(source: string): string {
  return source.replace(USING_KEYWORD, (keyword) => 'const'.padEnd(keyword.length));
}

function errorsIn(node: Node): Node[] {
  // TypeScript's grammar lacks typed template tags, but reads them correctly after assuming a `!`.
  if (node.isMissing) return node.type === '!' ? [] : [node];
  if (node.isError) return [node];
  return node.hasError ? node.children.flatMap(errorsIn) : [];
}

const FUNCTION =
  /^(arrow_function|(singleton_)?method|func_literal)$|(function|method|constructor)_(de|expr)/;
const STATEMENT = /_(statement|declaration|definition)$/;

/** An error can distort the control flow of its whole function. */
function surroundingsOf(error: Node, source: string): string {
  const ancestors: Node[] = [];
  for (let node = error.parent; node !== null; node = node.parent) ancestors.push(node);
  const { startIndex, endIndex } =
    ancestors.find(({ type }) => FUNCTION.test(type)) ??
    ancestors.find(({ type }) => STATEMENT.test(type) && !/class|namespace/.test(type)) ??
    error;
  const end = source.indexOf('\n', endIndex);
  return source.slice(source.lastIndexOf('\n', startIndex) + 1, end < 0 ? undefined : end);
}

/** Top-level assignments. */
function constantsOf(code: Code): [string, Code][] {
  if (code.is === 'block') return code.items.flatMap(constantsOf);
  // `const { LOCK_TTL } = process.env`
  if (
    code.is === 'assign' &&
    code.target.is === 'object' &&
    code.value.is === 'member' &&
    code.value.name === 'env'
  )
    return code.target.entries.flatMap(([, one]): [string, Code][] =>
      one.is === 'name' ? [[one.name, { ...one, is: 'member', of: code.value }]] : [],
    );
  return code.is === 'assign' && code.target.is === 'name' && code.value.is !== 'function'
    ? [[code.target.name, code.value]]
    : [];
}
