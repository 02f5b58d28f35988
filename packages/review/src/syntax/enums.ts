/** Enum declarations, which the grammars of TypeScript, Java, Kotlin, C# and PHP describe alike. */
import { field, named, type Tree } from './tree.ts';

const BODY = /^enum_(body|class_body|declaration_list|member_declaration_list)$/;
const MEMBER = /^(enum_(assignment|constant|entry|case|member_declaration)|property_identifier)$/;

/** `Enum.Member` for each member, if the tree declares an enum in which no member is an alias. */
export function enumMembersOf(tree: Tree, text: (tree: Tree | undefined) => string): string[] {
  if (tree.type !== 'enum_declaration' && tree.type !== 'class_declaration') return [];
  const body = tree.children.find(({ type }) => BODY.test(type));
  const members = body ? named(body).filter(({ type }) => MEMBER.test(type)) : [];
  const values = members.map((one) => text(field(one, 'value'))).filter((value) => value !== '');
  if (new Set(values).size < values.length || !values.every((value) => /^(-?\d|['"])/.test(value))) return [];
  const nameOf = (one: Tree): string =>
    text(field(one, 'name') ?? named(one).find(({ type }) => type === 'identifier') ?? one);
  return members.map((one) => `${nameOf(tree)}.${nameOf(one)}`);
}
