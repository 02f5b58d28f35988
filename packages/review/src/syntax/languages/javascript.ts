/** JavaScript and TypeScript, with and without JSX. */

import { dirname, join } from 'node:path';
import type { Code, Parameter } from '../code.ts';
import {
  args,
  assign,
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
  noteRenamed,
  nothing,
  plainString,
  SHARED,
  template,
  tryCode,
} from '../common.ts';
import type { Reader, Rule, Rules } from '../reader.ts';
import { child, field, fields, named, type Tree } from '../tree.ts';

const member: Rule = (tree, reader) => ({
  is: 'member',
  of: reader.code(field(tree, 'object')),
  name: reader.text(field(tree, 'property')).replace(/^#/, ''),
  line: field(tree, 'property')?.line ?? tree.line,
});

/** A name such as `Gate.prototype.lock` or `[Symbol.dispose]`, however it is laid out. */
function pathOf(tree: Tree | undefined, reader: Reader): string {
  if (tree?.type === 'computed_property_name') return `[${pathOf(named(tree)[0], reader)}]`;
  return tree?.type === 'member_expression'
    ? `${pathOf(field(tree, 'object'), reader)}.${reader.text(field(tree, 'property'))}`
    : reader.text(tree);
}

const FUNCTION = /^(arrow_function|function_expression|generator_function)$/;

/** A function expression takes the name that it is assigned to. */
function namedValue(tree: Tree | undefined, name: string, reader: Reader): Code {
  return tree && FUNCTION.test(tree.type) ? reader.fn({ ...fn(tree, reader), name }) : reader.code(tree);
}

/** Also declares `exports.f = …` and `X.prototype.f = …`. */
const assignment: Rule = (tree, reader) => {
  const [left, right] = [field(tree, 'left'), field(tree, 'right')];
  if (right === undefined || !FUNCTION.test(right.type)) return assign(tree, reader);
  const [name = '', parent, type] = pathOf(left, reader).split('.').reverse();
  const owner = parent === 'prototype' && type ? reader.classNamed(type, tree.line) : undefined;
  const value = reader.fn({
    ...fn(right, reader),
    ...(name !== 'exports' && { name }),
    ...(owner && { owner }),
  });
  return { is: 'assign', target: reader.code(left), value, line: tree.line };
};

const declarator: Rule = (tree, reader) => {
  const value = field(tree, 'value');
  const target = reader.code(field(tree, 'name'));
  if (value === undefined) return { is: 'nothing', unset: target, line: tree.line };
  const node = namedValue(value, target.is === 'name' ? target.name : '', reader);
  return { is: 'assign', declares: true, target, value: node, line: tree.line };
};

function parameters(tree: Tree | undefined, reader: Reader): Parameter[] {
  const one = (parameter: Tree): Parameter => {
    const pattern = field(parameter, 'pattern') ?? field(parameter, 'left') ?? parameter;
    const byDefault = field(parameter, 'value') ?? field(parameter, 'right');
    const optional = parameter.type === 'optional_parameter' ? '?' : '';
    const type = reader.text(field(parameter, 'type')).replace(/^:\s*/, '') + optional;
    const name = reader.text(pattern).replace(/^\.\.\./, '');
    return {
      name,
      ...(type && { type }),
      ...(pattern.type === 'rest_pattern' && { rest: 'positional' as const }),
      ...(/^(object|array)_pattern$/.test(pattern.type) && { pattern: reader.code(pattern) }),
      ...(byDefault && { byDefault: reader.code(byDefault) }),
    };
  };
  return tree === undefined ? [] : named(tree).map(one);
}

const fn = (tree: Tree, reader: Reader) => {
  const single = field(tree, 'parameter');
  const name = pathOf(field(tree, 'name'), reader).replace(/^#/, '');
  const body = field(tree, 'body');
  return {
    name,
    line: tree.line,
    parameters: single ? [{ name: reader.text(single) }] : parameters(field(tree, 'parameters'), reader),
    body,
    isAsync: child(tree, 'async') !== undefined,
    constructs: name === 'constructor',
    decorators: child(tree, 'get') ? ['property'] : [],
    decoratedBy: tree.children
      .filter(({ type }) => type === 'decorator')
      .map((one) => reader.code(named(one)[0])),
  };
};

const lambda: Rule = (tree, reader) => reader.fn(fn(tree, reader));
const declaration: Rule = (tree, reader) => reader.declare(fn(tree, reader));

/** A capitalised function that assigns to `this` is a constructor. */
const functionRule: Rule = (tree, reader) => {
  const node = fn(tree, reader);
  if (!/^[A-Z]/.test(node.name) || !/\bthis\.\w+ *=/.test(reader.text(node.body)))
    return reader.declare(node);
  return reader.fn({
    ...node,
    name: 'constructor',
    constructs: true,
    owner: reader.classNamed(node.name, tree.line),
  });
};

const classRule: Rule = (tree, reader) => {
  const body = field(tree, 'body');
  const parents = reader.text(child(tree, 'class_heritage')).match(/\w+/g) ?? [];
  return reader.class(reader.text(field(tree, 'name')), tree.line, { parents }, () => {
    // TypeScript's grammar puts a method's decorators before it, and JavaScript's inside it.
    let decorators: Tree[] = [];
    for (const part of body ? named(body) : []) {
      if (part.type === 'decorator') decorators.push(part);
      else {
        reader.code({ ...part, children: [...decorators, ...part.children] });
        decorators = [];
      }
    }
  });
};

const fieldRule: Rule = (tree, reader) => {
  const value = field(tree, 'value');
  const name = reader.text(field(tree, 'name') ?? field(tree, 'property')).replace(/^#/, '');
  // A function in a field is a method.
  if (value && /function/.test(value.type)) return reader.declare({ ...fn(value, reader), name });
  reader.declareField(
    name,
    value && reader.code(value),
    reader.text(field(tree, 'type')).replace(/^:\s*/, ''),
  );
  return nothing(tree, reader);
};

const entry = (tree: Tree, reader: Reader): readonly [Code, Code] => {
  if (tree.type === 'pair' || tree.type === 'pair_pattern') {
    const key = field(tree, 'key');
    const value = namedValue(field(tree, 'value'), reader.text(key), reader);
    const plain = key?.type === 'property_identifier' || key?.type === 'string';
    return [
      plain && key
        ? { is: 'constant', value: reader.text(key).replace(/['"]/g, ''), line: tree.line }
        : reader.code(key),
      value,
    ];
  }
  if (tree.type === 'method_definition') {
    const node = fn(tree, reader);
    return [{ is: 'constant', value: node.name, line: tree.line }, reader.fn(node)];
  }
  if (tree.type === 'object_assignment_pattern')
    return [entry(field(tree, 'left') as Tree, reader)[0], assign(tree, reader)];
  if (/shorthand/.test(tree.type)) {
    const name = reader.text(tree);
    return [
      { is: 'constant', value: name, line: tree.line },
      { is: 'name', name, line: tree.line },
    ];
  }
  return [{ is: 'constant', value: '...', line: tree.line }, reader.code(named(tree)[0])];
};

const object: Rule = (tree, reader) => ({
  is: 'object',
  entries: named(tree).map((one) => entry(one, reader)),
  line: tree.line,
});

const switchRule: Rule = (tree, reader) => {
  const value = reader.code(field(tree, 'value'));
  const cases = named(field(tree, 'body') ?? tree);
  const node = cases.reduceRight<Code | undefined>((rest, one) => {
    const body = reader.block(fields(one, 'body'), one.line);
    const label = field(one, 'value');
    if (label === undefined) return body;
    return choice(
      { is: 'binary', op: '==', left: value, right: reader.code(label), line: one.line },
      body,
      rest,
      one.line,
    );
  }, undefined);
  return {
    is: 'loop',
    testLast: true,
    test: { is: 'constant', value: false, line: tree.line },
    body: node ?? value,
    line: tree.line,
  };
};

const blockRule = blockWithResources((statement, reader) =>
  /^(await\s+)?using\s/.test(reader.text(statement))
    ? named(statement)
        .filter(({ type }) => type === 'variable_declarator')
        .map((one) => ({ name: reader.code(field(one, 'name')), value: reader.code(field(one, 'value')) }))
    : [],
);

export const JAVASCRIPT: Rules = {
  ...SHARED,
  string: plainString,
  template_string: (tree, reader) => template(tree, reader, /string_fragment/),
  template_substitution: inner,
  undefined: ({ line }) => ({ is: 'constant', value: null, isUndefined: true, line }),
  regex: constant('a pattern'),
  await_expression: awaited,
  type_annotation: nothing,
  type_arguments: nothing,
  interface_declaration: nothing,
  type_alias_declaration: nothing,
  import_statement: (tree, reader) => {
    const from = reader.text(field(tree, 'source')).slice(1, -1);
    const module = from.replace(/\.[cm]?[jt]s$/, '');
    for (const name of reader.text(child(tree, 'import_clause')).match(/\w+/g) ?? []) {
      reader.unit.modules.set(name, module);
      if (from.startsWith('.')) reader.unit.imports.set(name, join(dirname(reader.unit.path), module));
    }
    noteRenamed(tree, reader);
    return nothing(tree, reader);
  },
  // Without an alias, it only repeats a name.
  export_specifier: (tree, reader) =>
    field(tree, 'alias') ? reader.block(named(tree), tree.line) : nothing(tree, reader),
  member_expression: member,
  subscript_expression: (tree, reader) => ({
    is: 'index',
    of: reader.code(field(tree, 'object')),
    index: reader.code(field(tree, 'index')),
    line: tree.line,
  }),
  private_property_identifier: (tree, reader) => ({
    is: 'name',
    name: reader.text(tree).slice(1),
    line: tree.line,
  }),
  call_expression: (tree, reader) => {
    const given = field(tree, 'arguments');
    if (given?.type === 'template_string') return reader.code(given);
    const callee = field(tree, 'function');
    const code = callOf(reader.code(callee), args(given, reader), tree.line);
    return code.is === 'call' && callee && child(callee, 'optional_chain')
      ? { ...code, isOptional: true }
      : code;
  },
  new_expression: (tree, reader) => {
    const node = field(tree, 'constructor');
    const name = pathOf(node, reader).split('.').at(-1) ?? '';
    return {
      ...call(undefined, name, args(field(tree, 'arguments'), reader), tree.line),
      makes: true,
    } as Code;
  },
  ternary_expression: (tree, reader) =>
    choice(
      reader.code(field(tree, 'condition')),
      reader.code(field(tree, 'consequence')),
      reader.code(field(tree, 'alternative')),
      tree.line,
    ),
  augmented_assignment_expression: (tree, reader) => reader.code({ ...tree, type: 'assignment_expression' }),
  variable_declarator: declarator,
  object,
  object_pattern: object,
  array: list,
  array_pattern: list,
  shorthand_property_identifier_pattern: (tree, reader) => ({
    is: 'name',
    name: reader.text(tree),
    line: tree.line,
  }),
  spread_element: inner,
  arrow_function: lambda,
  function_expression: lambda,
  function_declaration: functionRule,
  generator_function: lambda,
  assignment_pattern: assign,
  assignment_expression: assignment,
  generator_function_declaration: declaration,
  method_definition: declaration,
  program: blockRule,
  statement_block: blockRule,
  class_declaration: classRule,
  abstract_class_declaration: classRule,
  class: classRule,
  public_field_definition: fieldRule,
  field_definition: fieldRule,
  else_clause: inner,
  for_statement: forRule('initializer', 'condition', 'increment'),
  for_in_statement: (tree, reader) =>
    each(
      reader.code(field(tree, 'right')),
      reader.code(field(tree, 'left')),
      reader.code(field(tree, 'body')),
      tree.line,
    ),
  switch_statement: switchRule,
  try_statement: (tree, reader) => {
    const handler = field(tree, 'handler');
    const last = field(tree, 'finalizer');
    return tryCode(
      reader.code(field(tree, 'body')),
      handler
        ? [
            {
              types: [],
              name: reader.text(field(handler, 'parameter')),
              body: reader.code(field(handler, 'body')),
              line: handler.line,
            },
          ]
        : [],
      last && reader.code(field(last, 'body')),
      tree.line,
    );
  },
  update_expression: count,
  // Generators that take locks are coroutines, whose `yield` is an `await`.
  yield_expression: awaited,
};
