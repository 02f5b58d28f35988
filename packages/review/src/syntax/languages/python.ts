import type { Argument, Catch, Code, Parameter, Resource } from '../code.ts';
import {
  assign,
  assignItem,
  awaited,
  binary,
  call,
  callOf,
  choice,
  each,
  inner,
  list,
  noteRenamed,
  nothing,
  plainString,
  SHARED,
  template,
  tryCode,
  unary,
} from '../common.ts';
import type { Reader, Rule, Rules } from '../reader.ts';
import { child, field, fields, named, type Tree } from '../tree.ts';
import { namesIn } from '../walk.ts';

const string: Rule = (tree, reader) =>
  tree.children.some(({ type }) => type === 'interpolation')
    ? template(tree, reader, /string_content/, /string_start|string_end/)
    : plainString(tree, reader);

const argument = (tree: Tree, reader: Reader): Argument =>
  tree.type === 'keyword_argument'
    ? { name: reader.text(field(tree, 'name')), value: reader.code(field(tree, 'value')) }
    : { value: reader.code(tree) };

/** `typing.cast(Type, value)`. SQLAlchemy's namesake is an ordinary call. */
function isCast(call: Tree, reader: Reader): boolean {
  const callee = reader.text(field(call, 'function'));
  const path = callee === 'cast' ? `${reader.unit.modules.get(callee) ?? 'typing'}.cast` : callee;
  return /^(typing(_extensions)?|tp?)\.cast$/.test(path);
}

function parameters(tree: Tree | undefined, reader: Reader): Parameter[] {
  return (tree ? named(tree) : [])
    .filter(({ type }) => !/separator/.test(type))
    .map((one) => {
      const value = field(one, 'value');
      const type = reader.text(field(one, 'type'));
      const name = reader.text(field(one, 'name') ?? (one.type === 'identifier' ? one : named(one)[0]));
      const stars = /^\**/.exec(reader.text(one))?.[0];
      if (stars) return { name: name.replace(/^\*+/, ''), rest: stars === '*' ? 'positional' : 'keyword' };
      return { name, ...(type && { type }), ...(value && { byDefault: reader.code(value) }) };
    });
}

const define = (tree: Tree, reader: Reader, decorators: readonly Tree[]): Code => {
  const name = reader.text(field(tree, 'name'));
  const all = parameters(field(tree, 'parameters'), reader);
  const isMethod = /^(self|cls)$/.test(all[0]?.name ?? '');
  return reader.declare({
    name,
    line: tree.line,
    parameters: isMethod ? all.slice(1) : all,
    body: field(tree, 'body'),
    isAsync: child(tree, 'async') !== undefined,
    decorators: decorators.map((one) => reader.text(one).slice(1)),
    decoratedBy: decorators.map((one) => reader.code(named(one)[0])),
    constructs: name === '__init__',
  });
};

const decorated: Rule = (tree, reader) => {
  const what = field(tree, 'definition');
  const decorators = tree.children.filter(({ type }) => type === 'decorator');
  return what?.type === 'function_definition' ? define(what, reader, decorators) : reader.code(what);
};

const classRule: Rule = (tree, reader) =>
  reader.class(
    reader.text(field(tree, 'name')),
    tree.line,
    { parents: reader.text(field(tree, 'superclasses')).match(/\w+/g) ?? [] },
    () => {
      for (const one of field(tree, 'body')?.children ?? []) {
        const node = reader.code(one);
        if (node.is === 'assign' && node.target.is === 'name')
          reader.declareField(node.target.name, node.value);
      }
    },
  );

const comparison: Rule = (tree, reader) => {
  const [left, right] = named(tree).filter(({ field: at }) => at !== 'operators');
  const op = fields(tree, 'operators')
    .map((one) => reader.text(one))
    .join(' ');
  return binary(reader.code(left), op.replace(/\s+/g, ' '), reader.code(right), tree.line);
};

const resource = (tree: Tree, reader: Reader): Resource => {
  const value = field(tree, 'value');
  if (value?.type !== 'as_pattern') return { value: reader.code(value) };
  return { value: reader.code(named(value)[0]), name: reader.code(field(value, 'alias')) };
};

function handler(tree: Tree, reader: Reader): Catch {
  const parts = named(tree);
  const caught = parts.length > 1 ? parts[0] : undefined;
  return { types: reader.text(caught).match(/\w+/g) ?? [], body: reader.code(parts.at(-1)), line: tree.line };
}

const tryRule: Rule = (tree, reader) => {
  const last = child(tree, 'finally_clause');
  const otherwise = child(tree, 'else_clause');
  return tryCode(
    reader.code(field(tree, 'body')),
    tree.children.filter(({ type }) => /^except/.test(type)).map((one) => handler(one, reader)),
    last && reader.code(named(last)[0]),
    tree.line,
    otherwise && reader.code(field(otherwise, 'body')),
  );
};

/** `with suppress(E):` is `try:` with `except E: pass`. */
const withRule: Rule = (tree, reader) => {
  const { line } = tree;
  const resources = named(child(tree, 'with_clause') ?? tree).map((one) => resource(one, reader));
  const code: Code = { is: 'using', resources, body: reader.code(field(tree, 'body')), line };
  const types = resources.flatMap(({ value }) =>
    value.is === 'call' && value.name === 'suppress' ? value.args.flatMap((one) => namesIn(one.value)) : [],
  );
  return types.length > 0
    ? tryCode(code, [{ types, body: nothing(tree, reader), line }], undefined, line)
    : code;
};

/** One element stands for all. */
const comprehension: Rule = (tree, reader) => {
  const { line } = tree;
  const element: Code = { is: 'list', items: [reader.code(field(tree, 'body'))], line };
  const filter = child(tree, 'if_clause');
  const result = filter ? choice(reader.code(filter), element, undefined, line) : element;
  const clause = child(tree, 'for_in_clause') ?? tree;
  const item = assignItem(reader.code(field(clause, 'right')), reader.code(field(clause, 'left')), line);
  return { is: 'block', items: [item, result], line };
};

export const PYTHON: Rules = {
  ...SHARED,
  identifier: (tree, reader) => {
    const name = reader.text(tree);
    return name === 'self' || name === 'cls'
      ? { is: 'self', line: tree.line }
      : { is: 'name', name, line: tree.line };
  },
  string,
  concatenated_string: (tree, reader) => ({
    is: 'text',
    parts: named(tree).map((one) => reader.code(one)),
    line: tree.line,
  }),
  interpolation: (tree, reader) => reader.code(field(tree, 'expression') ?? named(tree)[0]),
  await: awaited,
  attribute: (tree, reader) => ({
    is: 'member',
    of: reader.code(field(tree, 'object')),
    name: reader.text(field(tree, 'attribute')),
    line: field(tree, 'attribute')?.line ?? tree.line,
  }),
  subscript: (tree, reader) => ({
    is: 'index',
    of: reader.code(field(tree, 'value')),
    index: reader.code(field(tree, 'subscript')),
    line: tree.line,
  }),
  call: (tree, reader) => {
    const given = field(tree, 'arguments');
    const operand = given && isCast(tree, reader) && named(given)[1];
    if (operand) return argument(operand, reader).value;
    const all =
      given?.type === 'argument_list'
        ? named(given).map((one) => argument(one, reader))
        : [{ value: reader.code(given) }];
    return callOf(reader.code(field(tree, 'function')), all, tree.line);
  },
  binary_operator: SHARED.binary_expression as Rule,
  boolean_operator: SHARED.binary_expression as Rule,
  comparison_operator: comparison,
  not_operator: unary,
  unary_operator: unary,
  named_expression: (tree, reader) => ({
    is: 'assign',
    target: reader.code(field(tree, 'name')),
    value: reader.code(field(tree, 'value')),
    line: tree.line,
  }),
  conditional_expression: (tree, reader) => {
    const [then, test, otherwise] = named(tree);
    return choice(reader.code(test), reader.code(then), reader.code(otherwise), tree.line);
  },
  assignment: (tree, reader) => (field(tree, 'right') ? assign(tree, reader) : nothing(tree, reader)),
  augmented_assignment: assign,
  pattern_list: list,
  tuple_pattern: list,
  expression_list: list,
  tuple: list,
  list,
  dictionary: (tree, reader) => ({
    is: 'object',
    entries: named(tree)
      .filter(({ type }) => type === 'pair')
      .map((one) => [reader.code(field(one, 'key')), reader.code(field(one, 'value'))] as const),
    line: tree.line,
  }),
  as_pattern_target: inner,
  list_comprehension: comprehension,
  set_comprehension: comprehension,
  dictionary_comprehension: comprehension,
  lambda: (tree, reader) =>
    reader.fn({
      name: '',
      line: tree.line,
      parameters: parameters(field(tree, 'parameters'), reader),
      body: field(tree, 'body'),
    }),
  function_definition: (tree, reader) => define(tree, reader, []),
  decorated_definition: decorated,
  class_definition: classRule,
  elif_clause: SHARED.if_statement as Rule,
  else_clause: (tree, reader) => reader.code(field(tree, 'body')),
  for_statement: (tree, reader) =>
    each(
      reader.code(field(tree, 'right')),
      reader.code(field(tree, 'left')),
      reader.code(field(tree, 'body')),
      tree.line,
    ),
  with_statement: withRule,
  try_statement: tryRule,
  raise_statement: (tree, reader) =>
    reader.text(named(tree)[0]) === 'SystemExit'
      ? call(undefined, 'SystemExit', [], tree.line)
      : (SHARED.throw_statement as Rule)(tree, reader),
  yield: (tree, reader) => ({ is: 'yield', value: reader.code(named(tree)[0]), line: tree.line }),
  pass_statement: nothing,
  import_statement: nothing,
  import_from_statement: (tree, reader) => {
    const [module, ...names] = named(tree).map((one) => reader.text(one));
    for (const name of names.join().match(/\w+/g) ?? []) reader.unit.modules.set(name, module ?? '');
    noteRenamed(tree, reader);
    return nothing(tree, reader);
  },
  type: nothing,
};
