import type { Catch, Code, Parameter } from '../code.ts';
import {
  args,
  call,
  choice,
  constant,
  count,
  each,
  forRule,
  list,
  nothing,
  number,
  plainString,
  SHARED,
  tryCode,
} from '../common.ts';
import type { Reader, Rule, Rules } from '../reader.ts';
import { isConfigured, noteBoundFields, noteSetting } from '../spring.ts';
import { child, field, fields, named, type Tree } from '../tree.ts';

function parameters(tree: Tree | undefined, reader: Reader): Parameter[] {
  return (tree ? named(tree) : []).map((one) => {
    const name = field(one, 'name') ?? (one.type === 'identifier' ? one : undefined);
    const type = reader.text(field(one, 'type'));
    return {
      name: reader.text(name ?? named(one).at(-1)),
      ...(one.type === 'spread_parameter' && { rest: 'positional' as const }),
      ...(type && { type }),
      configured: isConfigured(child(one, 'modifiers'), reader),
    };
  });
}

const method: Rule = (tree, reader) =>
  reader.declare({
    name: reader.text(field(tree, 'name')),
    line: tree.line,
    parameters: parameters(field(tree, 'parameters'), reader),
    body: field(tree, 'body'),
    constructs: tree.type === 'constructor_declaration',
    decorators: reader.text(child(tree, 'modifiers')).match(/(?<=@)\w+/g) ?? [],
  });

const classRule: Rule = (tree, reader) =>
  reader.class(
    reader.text(field(tree, 'name')),
    tree.line,
    {
      parents:
        `${reader.text(field(tree, 'superclass'))} ${reader.text(field(tree, 'interfaces'))}`.match(/\w+/g) ??
        [],
      parameters: parameters(field(tree, 'parameters'), reader),
    },
    () => {
      for (const one of named(field(tree, 'body') ?? tree)) reader.code(one);
      noteBoundFields(tree, reader);
    },
  );

const fieldRule: Rule = (tree, reader) => {
  for (const one of fields(tree, 'declarator')) {
    const value = field(one, 'value');
    reader.declareField(
      reader.text(field(one, 'name')),
      value && reader.code(value),
      reader.text(field(tree, 'type')),
    );
    noteSetting(reader.text(field(one, 'name')), tree, reader);
  }
  return nothing(tree, reader);
};

const handler = (tree: Tree, reader: Reader): Catch => {
  const caught = child(tree, 'catch_formal_parameter');
  return {
    types: reader.text(child(caught ?? tree, 'catch_type')).match(/\w+/g) ?? [],
    name: reader.text(caught && field(caught, 'name')),
    body: reader.code(field(tree, 'body')),
    line: tree.line,
  };
};

const tryRule: Rule = (tree, reader) => {
  const last = child(tree, 'finally_clause');
  const resources = field(tree, 'resources');
  const body = reader.code(field(tree, 'body'));
  const inside: Code = resources
    ? {
        is: 'using',
        resources: named(resources).map((one) => ({
          ...(field(one, 'name') && { name: reader.code(field(one, 'name')) }),
          value: reader.code(field(one, 'value') ?? one),
        })),
        body,
        line: tree.line,
      }
    : body;
  const catches = tree.children
    .filter(({ type }) => type === 'catch_clause')
    .map((one) => handler(one, reader));
  return tryCode(inside, catches, last && reader.code(named(last)[0]), tree.line);
};

const switchRule: Rule = (tree, reader) => {
  const value = test(tree, reader);
  const chain = named(field(tree, 'body') ?? tree).reduceRight<Code | undefined>((rest, one) => {
    const [label, ...body] = named(one);
    const caseBody = reader.block(body, one.line);
    const wanted = label && named(label)[0];
    if (wanted === undefined) return caseBody;
    return choice(
      { is: 'binary', op: '==', left: value, right: reader.code(wanted), line: one.line },
      caseBody,
      rest,
      one.line,
    );
  }, undefined);
  return chain ?? value;
};
const test = (tree: Tree, reader: Reader) => reader.code(field(tree, 'condition'));

export const JAVA: Rules = {
  ...SHARED,
  string_literal: plainString,
  character_literal: plainString,
  decimal_integer_literal: number,
  decimal_floating_point_literal: number,
  hex_integer_literal: number,
  class_literal: constant('a class'),
  field_access: (tree, reader) => ({
    is: 'member',
    of: reader.code(field(tree, 'object')),
    name: reader.text(field(tree, 'field')),
    line: tree.line,
  }),
  method_invocation: (tree, reader) => {
    const of = field(tree, 'object');
    return call(
      of && reader.code(of),
      reader.text(field(tree, 'name')),
      args(field(tree, 'arguments'), reader),
      field(tree, 'name')?.line ?? tree.line,
    );
  },
  object_creation_expression: (tree, reader) => {
    const name = reader.text(field(tree, 'type')).replace(/<.*/s, '').split('.').at(-1) ?? '';
    const body = child(tree, 'class_body');
    // An anonymous class is treated as a callback made of its methods.
    const functions = body
      ? named(body)
          .filter(({ type }) => type === 'method_declaration')
          .map((one) => ({
            value: reader.fn({
              name: '',
              line: one.line,
              parameters: parameters(field(one, 'parameters'), reader),
              body: field(one, 'body'),
            }),
          }))
      : [];
    const given = [...args(field(tree, 'arguments'), reader), ...functions];
    return { ...call(undefined, name, given, tree.line), makes: true } as Code;
  },
  array_access: (tree, reader) => ({
    is: 'index',
    of: reader.code(field(tree, 'array')),
    index: reader.code(field(tree, 'index')),
    line: tree.line,
  }),
  array_creation_expression: (tree, reader) => reader.code(field(tree, 'value')),
  array_initializer: list,
  cast_expression: (tree, reader) => reader.code(field(tree, 'value')),
  ternary_expression: (tree, reader) =>
    choice(
      test(tree, reader),
      reader.code(field(tree, 'consequence')),
      reader.code(field(tree, 'alternative')),
      tree.line,
    ),
  variable_declarator: (tree, reader) => {
    const value = field(tree, 'value');
    if (value === undefined) return nothing(tree, reader);
    return {
      is: 'assign',
      declares: true,
      target: reader.code(field(tree, 'name')),
      value: reader.code(value),
      line: tree.line,
    };
  },
  local_variable_declaration: (tree, reader) => reader.block(fields(tree, 'declarator'), tree.line),
  lambda_expression: (tree, reader) => {
    const given = field(tree, 'parameters');
    return reader.fn({
      name: '',
      line: tree.line,
      parameters: given?.type === 'identifier' ? [{ name: reader.text(given) }] : parameters(given, reader),
      body: field(tree, 'body'),
    });
  },
  method_reference: (tree, reader) => {
    const [of, name] = [named(tree)[0], named(tree).at(-1)];
    return { is: 'member', of: reader.code(of), name: reader.text(name), line: tree.line };
  },
  method_declaration: method,
  constructor_declaration: method,
  compact_constructor_declaration: method,
  static_initializer: (tree, reader) =>
    reader.declare({ name: 'static', line: tree.line, parameters: [], body: child(tree, 'block') }),
  constructor_body: SHARED.block as Rule,
  field_declaration: fieldRule,
  constant_declaration: fieldRule,
  class_declaration: classRule,
  record_declaration: classRule,
  enum_declaration: classRule,
  interface_declaration: classRule,
  import_declaration: nothing,
  package_declaration: nothing,
  marker_annotation: nothing,
  annotation: nothing,
  modifiers: nothing,
  for_statement: forRule('init', 'condition', 'update'),
  enhanced_for_statement: (tree, reader) =>
    each(
      reader.code(field(tree, 'value')),
      reader.code(field(tree, 'name')),
      reader.code(field(tree, 'body')),
      tree.line,
    ),
  synchronized_statement: (tree, reader) => reader.code(field(tree, 'body')),
  switch_expression: switchRule,
  try_statement: tryRule,
  try_with_resources_statement: tryRule,
  update_expression: count,
};
