/**
 * Syntax that does nothing at run time, but that a grammar attaches to the wrong expression. TypeScript's reads
 * `await f<T>(x)` as `(await f)<T>(x)`, and Kotlin's reads `f<T>(x)` as two comparisons. The source is parsed
 * again with spaces in its place, which gives the right tree whatever the operators around it.
 */
import type { Language } from './code.ts';
import { child, field, type Tree } from './tree.ts';

interface Erasure extends Pick<Tree, 'start' | 'end'> {
  /** Otherwise it is erased only beside one that is, since that may have hidden the mistake. */
  readonly isMisread: boolean;
}

type Finder = (tree: Tree, source: string) => Erasure | undefined;

/** Without parentheses, these cannot be the operand of a call or of a postfix operator. */
const LOOSE = /^(await|unary|binary|update|ternary|yield)_expression$|^type_assertion$/;

const typescript: Finder = (tree, source) => {
  if (tree.type !== 'call_expression' && tree.type !== 'non_null_expression')
    return comparedTypes(tree, source, /^`/);
  const erased = child(tree, 'type_arguments', '!');
  return erased && { ...erased, isMisread: LOOSE.test(tree.children[0]?.type ?? '') };
};

/** Also the `?` of `await client?.Send()`. The analysis treats `?.` like `.` in all languages. */
const csharp: Finder = (tree, source) => {
  if (tree.type !== 'conditional_access_expression') return comparedTypes(tree, source, /^\(/);
  const erased = child(tree, '?');
  return erased && field(tree, 'condition')?.type === 'await_expression'
    ? { ...erased, isMisread: true }
    : undefined;
};

const FINDERS: Partial<Record<Language, Finder>> = {
  typescript,
  tsx: typescript,
  kotlin: (tree, source) => comparedTypes(tree, source, /^(\(| *\{)/),
  csharp,
};

/** In characters. */
const LONGEST_TYPE = 500;

/** Type arguments whose `<` was taken for an operator. `next` matches what may follow them. */
function comparedTypes(tree: Tree, source: string, next: RegExp): Erasure | undefined {
  const operator = tree.type === 'binary_expression' ? field(tree, 'operator') : undefined;
  if (operator?.type !== '<' || operator.start !== field(tree, 'left')?.end) return undefined;
  const { start } = operator;
  const text = source.slice(start, start + LONGEST_TYPE);
  let depth = 0;
  for (const { 0: sign, index } of text.matchAll(/[=-]>|&&|\|\||[=+<>()[\]{}]/g)) {
    if (/^(&&|\|\||=|\+)$/.test(sign)) break;
    if (sign.length === 1) depth += '<([{'.includes(sign) ? 1 : -1;
    if (depth > 0) continue;
    const isType = sign === '>' && next.test(text.slice(index + 1));
    return isType ? { start, end: start + index + 1, isMisread: true } : undefined;
  }
  return undefined;
}

/** The source with such syntax erased, at the same offsets, or `undefined` if the tree is right as it is. */
export function erased(root: Tree, source: string, language: Language): string | undefined {
  const find = FINDERS[language];
  if (find === undefined) return undefined;
  const erasures: Erasure[] = [];
  const visit = (tree: Tree): void => {
    const erasure = find(tree, source);
    if (erasure) erasures.push(erasure);
    for (const one of tree.children) visit(one);
  };
  visit(root);
  if (!erasures.some(({ isMisread }) => isMisread)) return undefined;
  const characters = source.split('');
  for (const { start, end } of erasures) characters.fill(' ', start, end);
  return characters.join('');
}
