import type { Argument, Catch, Code, Parameter, Resource } from '../code.ts';
import {
  awaited,
  blockWithResources,
  call,
  callOf,
  choice,
  constant,
  count,
  each,
  forRule,
  inner,
  list,
  nothing,
  number,
  plainString,
  SHARED,
  template,
  throwRule,
  tryCode,
  unary,
} from '../common.ts';
import type { Reader, Rule, Rules } from '../reader.ts';
import { child, field, named, type Tree } from '../tree.ts';

function parameters(tree: Tree | undefined, reader: Reader): Parameter[] {
  if (tree?.type === 'identifier' || tree?.type === 'implicit_parameter')
    return [{ name: reader.text(tree) }];
  return (tree ? named(tree) : [])
    .filter(({ type }) => type === 'parameter' || type === 'identifier' || type === 'implicit_parameter')
    .map((one) => {
      const type = reader.text(field(one, 'type'));
      const at = one.children.findIndex((part) => part.type === '=');
      const name = reader.text(field(one, 'name') ?? one);
      // The grammar puts the parts of a `params` array directly into the list.
      if (one.type === 'identifier' && tree && child(tree, 'params')) return { name, rest: 'positional' };
      return { name, ...(type && { type }), ...(at > 0 && { byDefault: reader.code(one.children[at + 1]) }) };
    });
}

function args(tree: Tree | undefined, reader: Reader): Argument[] {
  return (tree ? named(tree) : []).map((one) => {
    const name = field(one, 'name');
    const value = reader.code(named(one).at(-1));
    return name ? { name: reader.text(name).replace(/:$/, ''), value } : { value };
  });
}

const withoutTypeArguments = (tree: Tree | undefined, reader: Reader): string =>
  reader.text(tree).replace(/\s*<.*/s, '');

const isAsync = (tree: Tree, reader: Reader): boolean =>
  tree.children.some((one) => one.type === 'modifier' && reader.text(one) === 'async');

const method: Rule = (tree, reader) =>
  reader.declare({
    name: reader.text(field(tree, 'name')),
    line: tree.line,
    parameters: parameters(field(tree, 'parameters'), reader),
    body: field(tree, 'body'),
    isAsync: isAsync(tree, reader),
    constructs: tree.type === 'constructor_declaration',
  });

const classRule: Rule = (tree, reader) =>
  reader.class(
    reader.text(field(tree, 'name')),
    tree.line,
    {
      parents: reader.text(child(tree, 'base_list')).match(/\w+/g) ?? [],
      parameters: parameters(child(tree, 'parameter_list'), reader),
    },
    () => {
      for (const one of named(field(tree, 'body') ?? { ...tree, children: [] })) reader.code(one);
    },
  );

/** The initialiser. */
function initialiserOf(tree: Tree): Tree | undefined {
  const at = tree.children.findIndex(({ type }) => type === '=');
  return at < 0 ? field(tree, 'value') : tree.children[at + 1];
}

const fieldRule: Rule = (tree, reader) => {
  const declared = child(tree, 'variable_declaration');
  for (const one of named(declared ?? { ...tree, children: [] }).filter(
    ({ type }) => type === 'variable_declarator',
  )) {
    const value = initialiserOf(one);
    const type = reader.text(declared && field(declared, 'type'));
    reader.declareField(reader.text(field(one, 'name')), value && reader.code(value), type);
  }
  return nothing(tree, reader);
};

const property: Rule = (tree, reader) => {
  const value = field(tree, 'value') ?? initialiserOf(tree);
  reader.declareField(
    reader.text(field(tree, 'name')),
    value && reader.code(value),
    reader.text(field(tree, 'type')),
  );
  return nothing(tree, reader);
};

const declarator: Rule = (tree, reader) => {
  const value = initialiserOf(tree);
  const target = field(tree, 'name') ?? child(tree, 'tuple_pattern');
  if (value === undefined) return nothing(tree, reader);
  return {
    is: 'assign',
    declares: true,
    target: reader.code(target),
    value: reader.code(value),
    line: tree.line,
  };
};

const handler = (tree: Tree, reader: Reader): Catch => {
  const caught = child(tree, 'catch_declaration');
  return {
    types: reader.text(caught && field(caught, 'type')).match(/\w+/g) ?? [],
    name: reader.text(caught && field(caught, 'name')),
    body: reader.code(field(tree, 'body')),
    line: tree.line,
  };
};

const pattern: Rule = (tree, reader) => {
  const [value, wanted] = [reader.code(field(tree, 'expression')), field(tree, 'pattern')];
  const text = reader.text(wanted);
  const right = reader.code(wanted && /negated/.test(wanted.type) ? named(wanted)[0] : wanted);
  return { is: 'binary', op: text.startsWith('not') ? '!=' : '==', left: value, right, line: tree.line };
};

const lambda: Rule = (tree, reader) =>
  reader.fn({
    name: '',
    line: tree.line,
    parameters: parameters(field(tree, 'parameters'), reader),
    body: field(tree, 'body'),
    isAsync: isAsync(tree, reader),
  });

/** `new { key = name, now, options.Limit }`, where a member without `=` is named after its value. */
const anonymousObject: Rule = (tree, reader) => {
  const entries = tree.children.flatMap((one, i): [Code, Code][] => {
    if (!one.named || tree.children[i + 1]?.type === '=') return [];
    const label = tree.children[i - 1]?.type === '=' ? tree.children[i - 2] : (field(one, 'name') ?? one);
    return [
      [{ is: 'constant', value: reader.text(label).replace('@', ''), line: one.line }, reader.code(one)],
    ];
  });
  return { is: 'object', entries, line: tree.line };
};

/** `new Options { Limit = 5 }` sets members, and `new List<int> { 1, 2 }` adds items. */
const initializer: Rule = (tree, reader) => {
  const items = named(tree).map((one) => reader.code(one));
  const entries = items.flatMap((one): [Code, Code][] =>
    one.is === 'assign' && one.target.is === 'name'
      ? [[{ is: 'constant', value: one.target.name, line: one.line }, one.value]]
      : [],
  );
  return entries.length > 0
    ? { is: 'object', entries, line: tree.line }
    : { is: 'list', items, line: tree.line };
};

const blockRule = blockWithResources((statement, reader) =>
  statement.type === 'local_declaration_statement' && child(statement, 'using')
    ? [resourceOf(statement, reader)]
    : [],
);

function resourceOf(tree: Tree, reader: Reader): Resource {
  const declared = child(tree, 'variable_declaration');
  const one = declared && child(declared, 'variable_declarator');
  const value = one ? initialiserOf(one) : named(tree)[0];
  const name = one && field(one, 'name');
  return { value: reader.code(value), ...(name && { name: reader.code(name) }) };
}

export const CSHARP: Rules = {
  ...SHARED,
  string_literal: plainString,
  verbatim_string_literal: plainString,
  raw_string_literal: plainString,
  character_literal: plainString,
  integer_literal: number,
  real_literal: number,
  boolean_literal: (tree, reader) => ({
    is: 'constant',
    value: reader.text(tree) === 'true',
    line: tree.line,
  }),
  default_expression: constant(null),
  interpolated_string_expression: (tree, reader) => template(tree, reader, /string_content/, /start|quote/),
  interpolation: (tree, reader) => reader.code(named(tree).find(({ type }) => !/brace|clause/.test(type))),
  await_expression: awaited,
  cast_expression: (tree, reader) => reader.code(field(tree, 'value')),
  as_expression: (tree, reader) => reader.code(field(tree, 'left')),
  prefix_unary_expression: (tree, reader) =>
    /^(\+\+|--)|(\+\+|--)$/.test(reader.text(tree)) ? count(tree, reader) : unary(tree, reader),
  postfix_unary_expression: (tree, reader) =>
    /^(\+\+|--)|(\+\+|--)$/.test(reader.text(tree)) ? count(tree, reader) : inner(tree, reader),
  is_pattern_expression: pattern,
  constant_pattern: inner,
  this_expression: (tree) => ({ is: 'self', line: tree.line }),
  member_access_expression: (tree, reader) => ({
    is: 'member',
    of: reader.code(field(tree, 'expression')),
    name: withoutTypeArguments(field(tree, 'name'), reader),
    line: field(tree, 'name')?.line ?? tree.line,
  }),
  conditional_access_expression: (tree, reader) => {
    const [of, then] = named(tree);
    const node = reader.code(then);
    const value = reader.code(of);
    if (node.is === 'call' && node.of === undefined) return { ...node, of: value };
    return node;
  },
  member_binding_expression: (tree, reader) => ({
    is: 'name',
    name: withoutTypeArguments(field(tree, 'name'), reader),
    line: tree.line,
  }),
  generic_name: (tree, reader) => reader.code(child(tree, 'identifier')),
  element_access_expression: (tree, reader) => ({
    is: 'index',
    of: reader.code(field(tree, 'expression')),
    index: reader.code(named(field(tree, 'subscript') ?? tree)[0]),
    line: tree.line,
  }),
  argument: inner,
  invocation_expression: (tree, reader) =>
    callOf(reader.code(field(tree, 'function')), args(field(tree, 'arguments'), reader), tree.line),
  object_creation_expression: (tree, reader) => {
    const name = withoutTypeArguments(field(tree, 'type'), reader).split('.').at(-1) ?? '';
    const set = field(tree, 'initializer');
    const given = [...args(field(tree, 'arguments'), reader), ...(set ? [{ value: reader.code(set) }] : [])];
    return { ...call(undefined, name, given, tree.line), makes: true } as Code;
  },
  anonymous_object_creation_expression: anonymousObject,
  implicit_object_creation_expression: list,
  initializer_expression: initializer,
  array_creation_expression: (tree, reader) => reader.code(child(tree, 'initializer_expression')),
  implicit_array_creation_expression: (tree, reader) => reader.code(child(tree, 'initializer_expression')),
  collection_expression: list,
  collection_element: inner,
  tuple_expression: list,
  tuple_pattern: list,
  declaration_expression: (tree, reader) => reader.code(field(tree, 'name')),
  conditional_expression: (tree, reader) =>
    choice(
      reader.code(field(tree, 'condition')),
      reader.code(field(tree, 'consequence')),
      reader.code(field(tree, 'alternative')),
      tree.line,
    ),
  block: blockRule,
  global_statement: inner,
  arrow_expression_clause: inner,
  local_declaration_statement: (tree, reader) => reader.code(child(tree, 'variable_declaration')),
  variable_declaration: (tree, reader) =>
    reader.block(
      named(tree).filter(({ type }) => type === 'variable_declarator'),
      tree.line,
    ),
  variable_declarator: declarator,
  field_declaration: fieldRule,
  property_declaration: property,
  method_declaration: method,
  constructor_declaration: method,
  local_function_statement: method,
  lambda_expression: lambda,
  anonymous_method_expression: lambda,
  class_declaration: classRule,
  record_declaration: classRule,
  struct_declaration: classRule,
  interface_declaration: classRule,
  using_directive: nothing,
  attribute_list: nothing,
  for_statement: forRule('initializer', 'condition', 'update'),
  foreach_statement: (tree, reader) =>
    each(
      reader.code(field(tree, 'right')),
      reader.code(field(tree, 'left')),
      reader.code(field(tree, 'body')),
      tree.line,
    ),
  lock_statement: (tree, reader) => reader.code(named(tree).at(-1)),
  using_statement: (tree, reader) => ({
    is: 'using',
    resources: [resourceOf(tree, reader)],
    body: reader.code(field(tree, 'body')),
    line: tree.line,
  }),
  throw_expression: throwRule,
  try_statement: (tree, reader) => {
    const last = child(tree, 'finally_clause');
    return tryCode(
      reader.code(field(tree, 'body')),
      tree.children.filter(({ type }) => type === 'catch_clause').map((one) => handler(one, reader)),
      last && reader.code(child(last, 'block')),
      tree.line,
    );
  },
  switch_expression: (tree, reader) => {
    const value = reader.code(named(tree)[0]);
    return (
      tree.children
        .filter(({ type }) => type === 'switch_expression_arm')
        .reduceRight<Code | undefined>((rest, one) => {
          const [wanted, result] = [named(one)[0], named(one).at(-1)];
          const body = reader.code(result);
          if (wanted?.type === 'discard') return body;
          return choice(
            { is: 'binary', op: '==', left: value, right: reader.code(wanted), line: one.line },
            body,
            rest,
            one.line,
          );
        }, undefined) ?? value
    );
  },
  yield_statement: (tree, reader) => ({ is: 'yield', value: reader.code(named(tree)[0]), line: tree.line }),
};
