/** Parses source text into `Code` with tree-sitter's WebAssembly parsers. */
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { Language as Grammar, Parser } from 'web-tree-sitter';
import type { Code, Language, Unit } from './code.ts';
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
import { plainTree } from './tree.ts';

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
  const file = fileURLToPath(new URL(`../../grammars/${language}.wasm`, import.meta.url));
  const parser = new Parser();
  parser.setLanguage(await Grammar.load(await readFile(file)));
  parsers.set(language, parser);
}

export interface Parsed {
  readonly unit: Unit;
  /** Whether the file has syntax errors. */
  readonly broken: boolean;
}

export function parse(path: string, language: Language, source: string): Parsed {
  const parser = parsers.get(language);
  const tree = parser?.parse(source);
  if (!tree) throw new Error(`no parser for ${language}`);
  const reader = new Reader(path, language, source, RULES[language]);
  reader.unit.top = reader.code(plainTree(tree));
  for (const [name, value] of constantsOf(reader.unit.top))
    if (!reader.unit.constants.has(name)) reader.unit.constants.set(name, value);
  if (language === 'go')
    for (const [, file = '', name = ''] of source.matchAll(/\/\/go:embed\s+(\S+\.lua)\s+(?:var\s+)?(\w+)/g))
      reader.unit.constants.set(name, { is: 'constant', value: file, line: 1 });
  const broken = tree.rootNode.hasError;
  tree.delete();
  return { unit: reader.unit, broken };
}

/** Top-level assignments. */
function constantsOf(code: Code): [string, Code][] {
  if (code.is === 'block') return code.items.flatMap(constantsOf);
  return code.is === 'assign' && code.target.is === 'name' && code.value.is !== 'function'
    ? [[code.target.name, code.value]]
    : [];
}
