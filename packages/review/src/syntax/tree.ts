/** A parser's tree as plain objects: asking the parser for each node would take most of the time. */
import type { Tree as ParserTree } from 'web-tree-sitter';

export interface Tree {
  readonly type: string;
  readonly field: string | undefined;
  /** Not a bracket, a comma or a keyword. */
  readonly named: boolean;
  readonly start: number;
  readonly end: number;
  readonly line: number;
  readonly children: readonly Tree[];
}

/**
 * All later passes are recursive. A stack overflow must not set their limit, because the size of a frame depends
 * on whether V8 has optimised the function yet, and so a file would be read in one run and not in the next.
 */
const MAX_DEPTH = 800;

export class TooDeepError extends Error {}

const PUNCTUATION = new Set(['(', ')', '{', '}', '[', ']', ',', ';', '.', ':', '"', "'", '`']);

/** What all nodes of one type share. */
interface Kind extends Pick<Tree, 'type' | 'named'> {
  readonly isComment: boolean;
  readonly isPunctuation: boolean;
}

/** Gives the line of each offset, if they come in ascending order. */
export function lineCounter(source: string): (offset: number) => number {
  let line = 1;
  let lineEnd = source.indexOf('\n');
  return (offset) => {
    for (; lineEnd >= 0 && lineEnd < offset; line++) lineEnd = source.indexOf('\n', lineEnd + 1);
    return line;
  };
}

/** Each question to the cursor is a call into WebAssembly, so kinds are cached and lines are counted here. */
export function plainTree(parsed: ParserTree, source: string): Tree {
  const cursor = parsed.walk();
  const kinds = new Map<number, Kind>();
  const kindHere = (): Kind => {
    const { nodeType: type, nodeIsNamed: named } = cursor;
    return { type, named, isComment: type.includes('comment'), isPunctuation: PUNCTUATION.has(type) };
  };
  const lineAt = lineCounter(source);

  function plain({ type, named }: Kind, field: string | undefined, depth: number): Tree {
    if (depth > MAX_DEPTH) throw new TooDeepError();
    const start = cursor.startIndex;
    // The nodes come in the order of their starts.
    const line = lineAt(start);
    const children: Tree[] = [];
    const tree: Tree = { type, field, named, start, end: cursor.endIndex, line, children };
    if (!cursor.gotoFirstChild()) return tree;
    do {
      const kind = kinds.getOrInsertComputed(cursor.nodeTypeId, kindHere);
      const name = cursor.currentFieldName ?? undefined;
      // PHP's `.` is an operator, and has a field.
      if (!kind.isComment && !(kind.isPunctuation && name === undefined))
        children.push(plain(kind, name, depth + 1));
    } while (cursor.gotoNextSibling());
    cursor.gotoParent();
    return tree;
  }

  try {
    return plain(kindHere(), undefined, 0);
  } finally {
    cursor.delete();
  }
}

export function field(tree: Tree, name: string): Tree | undefined {
  return tree.children.find((child) => child.field === name);
}

export function fields(tree: Tree, name: string): Tree[] {
  return tree.children.filter((child) => child.field === name);
}

export function child(tree: Tree, ...types: readonly string[]): Tree | undefined {
  return tree.children.find(({ type }) => types.includes(type));
}

export function named(tree: Tree): Tree[] {
  return tree.children.filter((one) => one.named);
}

export function has(tree: Tree, type: string): boolean {
  return tree.children.some((one) => one.type === type);
}
