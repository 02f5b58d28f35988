/** Removes the nodes that only wrap an expression, so that no rule has to look inside them. */
import { isJavaScript, type Language } from './code.ts';
import { named, type Tree } from './tree.ts';

const PARENTHESES = /^parenthesized_(expression|statements)$/;
const TYPESCRIPT_CAST = /^(as|satisfies|non_null)_expression$/;

export function withoutWrappers(root: Tree, source: string, language: Language): Tree {
  const operandOf = (tree: Tree): Tree | undefined => {
    if (isJavaScript(language) && TYPESCRIPT_CAST.test(tree.type)) return named(tree)[0];
    if (tree.type === 'type_assertion') return named(tree).at(-1);
    if (!PARENTHESES.test(tree.type)) return undefined;
    const [only, other] = named(tree);
    // Kotlin's grammar has the same tree for `!a.b()` as for `(!a).b()`, but for the parentheses.
    return other || (language === 'kotlin' && only && source[only.start] === '!') ? undefined : only;
  };
  const unwrapped = (tree: Tree): Tree => {
    if (tree.children.length === 0) return tree;
    const operand = operandOf(tree);
    if (operand) return { ...unwrapped(operand), field: tree.field };
    return { ...tree, children: tree.children.map(unwrapped) };
  };
  return unwrapped(root);
}
