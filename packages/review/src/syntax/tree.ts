/** A parser's tree as plain objects: asking the parser for each node would take most of the time. */
import type { Tree as ParserTree, TreeCursor } from 'web-tree-sitter';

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

export function plainTree(parsed: ParserTree): Tree {
  const cursor = parsed.walk();
  try {
    return plain(cursor, cursor.nodeType, 0);
  } finally {
    cursor.delete();
  }
}

const PUNCTUATION = new Set(['(', ')', '{', '}', '[', ']', ',', ';', '.', ':', '"', "'", '`']);

function plain(cursor: TreeCursor, type: string, depth: number): Tree {
  if (depth > MAX_DEPTH) throw new TooDeepError();
  const children: Tree[] = [];
  const tree: Tree = {
    type,
    field: cursor.currentFieldName ?? undefined,
    named: cursor.nodeIsNamed,
    start: cursor.startIndex,
    end: cursor.endIndex,
    line: cursor.startPosition.row + 1,
    children,
  };
  if (cursor.gotoFirstChild()) {
    do {
      const type = cursor.nodeType;
      // PHP's `.` is an operator, and has a field.
      const dropped = (PUNCTUATION.has(type) && cursor.currentFieldName === null) || /comment/.test(type);
      if (!dropped) children.push(plain(cursor, type, depth + 1));
    } while (cursor.gotoNextSibling());
    cursor.gotoParent();
  }
  return tree;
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
