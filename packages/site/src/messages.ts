/** Reads the messages of the library's errors and warnings from its source, for the search to index. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ESTree, parseSync } from 'vite';

type Node = ESTree.Node;

const CODE = /^\w*HOLDFAST_[A-Z_]+$/;
const FILES = { exclude: ['**/generated.ts'] };

/** The texts that each code's messages are made of. An interpolated value is written as 0. */
export function readMessages(root: string): Record<string, string[]> {
  const files = globSync(join(root, 'packages/holdfast/src/**/*.ts'), FILES).map((file) =>
    nodesIn(parseSync(file, readFileSync(file, 'utf8')).program),
  );
  const makers = new Map(files.flat().flatMap(asMaker));
  const messages: Record<string, string[]> = {};
  for (const nodes of files) {
    const declarations = Map.groupBy(nodes, declaredName);
    for (const node of nodes) {
      const code = makers.get(declaredName(node)) ?? codeOfCall(node, makers);
      if (code) messages[code] = [...new Set([...(messages[code] ?? []), ...textsOf(node, declarations)])];
    }
  }
  return messages;
}

/** A class or function that makes the errors of one code, such as `ClosedError` or `rangeError`. */
function asMaker(node: Node): [name: string, code: string][] {
  const name = declaredName(node);
  if (!name.endsWith('Error')) return [];
  const code = nodesIn(node)
    .flatMap(textOf)
    .find((text) => CODE.test(text));
  return code ? [[name, code]] : [];
}

/** A call of a maker, or one that passes the code itself, as `warn` does. */
function codeOfCall(node: Node, makers: ReadonlyMap<string, string>): string | undefined {
  if (node.type !== 'CallExpression' && node.type !== 'NewExpression') return undefined;
  return makers.get(nameOf(node.callee)) ?? node.arguments.flatMap(textOf).find((text) => CODE.test(text));
}

/** The texts in a node, and in the variables and functions of its file that it refers to. */
function textsOf(start: Node, declarations: ReadonlyMap<string, Node[]>): string[] {
  const reached = new Set(nodesIn(start));
  for (const node of reached) {
    if (node.type !== 'Identifier') continue;
    // Of several declarations with one name, the last one before the use is nearly always in scope.
    const named = declarations.get(node.name) ?? [];
    const declaration = named.findLast(({ start }) => start <= node.start) ?? named[0];
    if (declaration?.type !== 'ClassDeclaration')
      for (const inner of nodesIn(declaration)) reached.add(inner);
  }
  return [...reached].flatMap(textOf).filter((text) => text.includes(' '));
}

function textOf(node: Node): string[] {
  if (node.type === 'TemplateLiteral') return [node.quasis.map(({ value }) => value.cooked).join(' 0 ')];
  return node.type === 'Literal' && typeof node.value === 'string' ? [node.value] : [];
}

const nameOf = (node: Node | null): string => (node?.type === 'Identifier' ? node.name : '');
const declaredName = (node: Node): string => ('id' in node ? nameOf(node.id) : '');

function nodesIn(value: unknown): Node[] {
  if (typeof value !== 'object' || value === null) return [];
  const inner = Object.values(value).flatMap(nodesIn);
  return 'type' in value ? [value as Node, ...inner] : inner;
}
