import type { Argument, Catch, Code, Parameter } from '../code.ts';
import {
  assign,
  call,
  choice,
  count,
  each,
  forRule,
  inner,
  list,
  nothing,
  plainString,
  SHARED,
  template,
  tryCode,
  unary,
} from '../common.ts';
import type { Reader, Rule, Rules } from '../reader.ts';
import { child, field, named, type Tree } from '../tree.ts';

const plain = (text: string) => text.replace(/^\$/, '');

function parameters(tree: Tree | undefined, reader: Reader): Parameter[] {
  return (tree ? named(tree) : []).map((one) => {
    const value = field(one, 'default_value');
    const type = reader
      .text(field(one, 'type'))
      .replace(/^\?(.*)/, '$1?')
      .split('\\')
      .at(-1);
    return {
      name: plain(reader.text(field(one, 'name'))),
      ...(type && { type }),
      ...(one.type === 'variadic_parameter' && { rest: 'positional' as const }),
      ...(value && { byDefault: reader.code(value) }),
    };
  });
}

function args(tree: Tree | undefined, reader: Reader): Argument[] {
  return (tree ? named(tree) : []).map((one) => {
    const name = field(one, 'name');
    const value = reader.code(named(one).at(-1));
    return name ? { name: reader.text(name), value } : { value };
  });
}

const define = (tree: Tree, reader: Reader) => {
  const name = reader.text(field(tree, 'name'));
  return {
    name,
    line: tree.line,
    parameters: parameters(field(tree, 'parameters'), reader),
    body: field(tree, 'body'),
    constructs: name === '__construct',
  };
};
const lambda: Rule = (tree, reader) => reader.fn({ ...define(tree, reader), name: '' });
const declaration: Rule = (tree, reader) => reader.declare(define(tree, reader));

const classRule: Rule = (tree, reader) =>
  reader.class(
    reader.text(field(tree, 'name')),
    tree.line,
    { parents: reader.text(child(tree, 'base_clause')).match(/\w+/g) ?? [] },
    () => {
      for (const one of named(field(tree, 'body') ?? tree)) reader.code(one);
    },
  );

const memberCall: Rule = (tree, reader) =>
  call(
    reader.code(field(tree, 'object') ?? field(tree, 'scope')),
    reader.text(field(tree, 'name')),
    args(field(tree, 'arguments'), reader),
    field(tree, 'name')?.line ?? tree.line,
  );

const member: Rule = (tree, reader) => {
  const [of, name] = [
    field(tree, 'object') ?? field(tree, 'scope') ?? named(tree)[0],
    field(tree, 'name') ?? named(tree).at(-1),
  ];
  return { is: 'member', of: reader.code(of), name: plain(reader.text(name)), line: tree.line };
};

const array: Rule = (tree, reader) => {
  const elements = named(tree);
  if (!elements.some((one) => one.children.some(({ type }) => type === '=>'))) return list(tree, reader);
  const entries = elements.map((one, i) => {
    const [key, value] = named(one);
    // ['nx', 'ex' => 10]
    if (value === undefined)
      return [{ is: 'constant', value: i, line: one.line } as Code, reader.code(key)] as const;
    return [reader.code(key), reader.code(value)] as const;
  });
  return { is: 'object', entries, line: tree.line };
};

const handler = (tree: Tree, reader: Reader): Catch => ({
  types: reader.text(field(tree, 'type')).match(/\w+/g) ?? [],
  name: plain(reader.text(field(tree, 'name'))),
  body: reader.code(field(tree, 'body')),
  line: tree.line,
});

const switchRule: Rule = (tree, reader) => {
  const value = reader.code(field(tree, 'condition'));
  const chain = named(field(tree, 'body') ?? tree).reduceRight<Code | undefined>((rest, one) => {
    const wanted =
      field(one, 'value') ?? named(field(one, 'conditional_expressions') ?? { ...one, children: [] })[0];
    const result = field(one, 'return_expression');
    const body = result
      ? reader.code(result)
      : reader.block(
          named(one).filter((part) => part !== wanted),
          one.line,
        );
    if (wanted === undefined) return body;
    return choice(
      { is: 'binary', op: '==', left: value, right: reader.code(wanted), line: one.line },
      body,
      rest,
      one.line,
    );
  }, undefined);
  if (tree.type === 'match_expression') return chain ?? value;
  return {
    is: 'loop',
    testLast: true,
    test: { is: 'constant', value: false, line: tree.line },
    body: chain ?? value,
    line: tree.line,
  };
};

const text: Rule = (tree, reader) =>
  template(tree, reader, /string_content|heredoc_string|^string$/, /start|end/);

export const PHP: Rules = {
  ...SHARED,
  text: nothing,
  php_tag: nothing,
  name: (tree, reader) => {
    // Both are keywords, and need no parentheses.
    if (tree.field !== 'function' && /^(exit|die)$/.test(reader.text(tree)))
      return call(undefined, 'exit', [], tree.line);
    const name = reader.text(tree);
    return /^(self|static|parent)$/.test(name)
      ? { is: 'self', line: tree.line }
      : { is: 'name', name, line: tree.line };
  },
  relative_scope: (tree) => ({ is: 'self', line: tree.line }),
  qualified_name: (tree, reader) => ({
    is: 'name',
    name: reader.text(tree).split('\\').at(-1) ?? '',
    line: tree.line,
  }),
  variable_name: (tree, reader) => {
    const name = plain(reader.text(tree));
    return name === 'this' ? { is: 'self', line: tree.line } : { is: 'name', name, line: tree.line };
  },
  string: plainString,
  encapsed_string: text,
  heredoc: (tree, reader) => text(field(tree, 'value') ?? tree, reader),
  nowdoc: (tree, reader) => ({ is: 'constant', value: reader.text(field(tree, 'value')), line: tree.line }),
  boolean: (tree, reader) => ({ is: 'constant', value: /^true$/i.test(reader.text(tree)), line: tree.line }),
  unary_op_expression: unary,
  cast_expression: (tree, reader) => ({ ...reader.code(field(tree, 'value')), isConverted: true }),
  error_suppression_expression: inner,
  clone_expression: inner,
  augmented_assignment_expression: assign,
  conditional_expression: (tree, reader) => {
    const test = reader.code(field(tree, 'condition'));
    const then = field(tree, 'body');
    return choice(test, then ? reader.code(then) : test, reader.code(field(tree, 'alternative')), tree.line);
  },
  member_call_expression: memberCall,
  nullsafe_member_call_expression: memberCall,
  scoped_call_expression: memberCall,
  function_call_expression: (tree, reader) => {
    const called = reader.code(field(tree, 'function'));
    const given = args(field(tree, 'arguments'), reader);
    return called.is === 'name'
      ? call(undefined, called.name, given, tree.line)
      : call(called, '()', given, tree.line);
  },
  object_creation_expression: (tree, reader) => {
    const name = reader.text(named(tree)[0]).split('\\').at(-1) ?? '';
    return {
      ...call(undefined, name, args(child(tree, 'arguments'), reader), tree.line),
      makes: true,
    } as Code;
  },
  member_access_expression: member,
  nullsafe_member_access_expression: member,
  scoped_property_access_expression: member,
  class_constant_access_expression: member,
  subscript_expression: (tree, reader) => {
    const [of, index] = named(tree);
    return { is: 'index', of: reader.code(of), index: reader.code(index), line: tree.line };
  },
  array_creation_expression: array,
  array_element_initializer: inner,
  list_literal: list,
  anonymous_function: lambda,
  arrow_function: lambda,
  function_definition: declaration,
  method_declaration: declaration,
  class_declaration: classRule,
  trait_declaration: classRule,
  enum_declaration: classRule,
  const_element: (tree, reader) => {
    const [name, value] = named(tree);
    reader.declareField(reader.text(name), reader.code(value));
    return nothing(tree, reader);
  },
  property_declaration: (tree, reader) => {
    const type = reader.text(field(tree, 'type'));
    for (const one of tree.children.filter(({ type: is }) => is === 'property_element')) {
      const value = field(one, 'default_value');
      reader.declareField(plain(reader.text(field(one, 'name'))), value && reader.code(value), type);
    }
    return nothing(tree, reader);
  },
  compound_statement: SHARED.block as Rule,
  namespace_use_declaration: nothing,
  namespace_name: nothing,
  else_clause: (tree, reader) => reader.code(field(tree, 'body')),
  for_statement: forRule('initialize', 'condition', 'update'),
  foreach_statement: (tree, reader) => {
    const [over, target] = named(tree);
    const value = target?.type === 'pair' ? named(target).at(-1) : target;
    return each(reader.code(over), reader.code(value), reader.code(field(tree, 'body')), tree.line);
  },
  switch_statement: switchRule,
  match_expression: switchRule,
  throw_expression: SHARED.throw_statement as Rule,
  try_statement: (tree, reader) => {
    const last = child(tree, 'finally_clause');
    return tryCode(
      reader.code(field(tree, 'body')),
      tree.children.filter(({ type }) => type === 'catch_clause').map((one) => handler(one, reader)),
      last && reader.code(field(last, 'body')),
      tree.line,
    );
  },
  update_expression: count,
  yield_expression: (tree, reader) => ({ is: 'yield', value: reader.code(named(tree)[0]), line: tree.line }),
  exit_statement: (tree, reader) => call(undefined, 'exit', [{ value: inner(tree, reader) }], tree.line),
};
