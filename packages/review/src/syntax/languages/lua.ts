/** The subset of Lua used in Redis scripts. */
import type { Code } from '../code.ts';
import { args, binary, callOf, each, ifRule, inner, list, plainString, SHARED } from '../common.ts';
import type { Reader, Rule, Rules } from '../reader.ts';
import { child, field, fields, named, type Tree } from '../tree.ts';

const several = (tree: Tree | undefined, reader: Reader): Code =>
  tree && named(tree).length === 1
    ? reader.code(named(tree)[0])
    : list(tree ?? ({ children: [], line: 0 } as never), reader);

const index: Rule = (tree, reader) => ({
  is: 'index',
  of: reader.code(field(tree, 'table')),
  index: reader.code(field(tree, 'field')),
  line: tree.line,
});

const fn: Rule = (tree, reader) =>
  reader.declare({
    name: reader.text(field(tree, 'name')),
    line: tree.line,
    parameters: named(field(tree, 'parameters') ?? { ...tree, children: [] }).map((one) => ({
      name: reader.text(one),
    })),
    body: field(tree, 'body'),
  });

/** `{ now = ARGV[1] }` has named fields, and `{ 1, count }` is a list. */
const table: Rule = (tree, reader) => {
  const all = named(tree);
  if (all.length === 0 || all.some((one) => field(one, 'name') === undefined)) return list(tree, reader);
  const entries = all.map((one): [Code, Code] => [
    { is: 'constant', value: reader.text(field(one, 'name')), line: one.line },
    reader.code(one),
  ]);
  return { is: 'object', entries, line: tree.line };
};

export const LUA: Rules = {
  ...SHARED,
  chunk: SHARED.block as Rule,
  string: plainString,
  binary_expression: (tree, reader) =>
    binary(
      reader.code(field(tree, 'left')),
      reader.text(field(tree, 'operator')),
      reader.code(field(tree, 'right')),
      tree.line,
    ),
  dot_index_expression: (tree, reader) => ({
    is: 'member',
    of: reader.code(field(tree, 'table')),
    name: reader.text(field(tree, 'field')),
    line: tree.line,
  }),
  bracket_index_expression: index,
  function_call: (tree, reader) =>
    callOf(reader.code(field(tree, 'name')), args(field(tree, 'arguments'), reader), tree.line),
  variable_declaration: inner,
  variable_list: several as Rule,
  expression_list: several as Rule,
  assignment_statement: (tree, reader) => {
    const [target, value] = [child(tree, 'variable_list'), child(tree, 'expression_list')];
    return { is: 'assign', target: several(target, reader), value: several(value, reader), line: tree.line };
  },
  if_statement: ifRule,
  else_statement: (tree, reader) => reader.code(field(tree, 'body')),
  for_statement: (tree, reader) => {
    const clause = field(tree, 'clause') ?? tree;
    const [target] = fields(clause, 'name');
    return each(
      reader.code(named(clause).at(-1)),
      reader.code(target ?? named(named(clause)[0] ?? clause).at(-1)),
      reader.code(field(tree, 'body')),
      tree.line,
    );
  },
  table_constructor: table,
  field: (tree, reader) => reader.code(field(tree, 'value')),
  function_declaration: fn,
};
