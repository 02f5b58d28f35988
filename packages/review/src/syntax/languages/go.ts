import { DURATION } from '../../vocabulary.ts';
import type { Code, Parameter } from '../code.ts';
import {
  args,
  binary,
  callOf,
  choice,
  count,
  each,
  list,
  loop,
  nothing,
  number,
  plainString,
  SHARED,
} from '../common.ts';
import type { Reader, Rule, Rules } from '../reader.ts';
import { child, field, fields, named, type Tree } from '../tree.ts';
import { namesIn, walk } from '../walk.ts';

function parameters(tree: Tree | undefined, reader: Reader): Parameter[] {
  return (tree ? named(tree) : []).flatMap((one) => {
    const type = reader.text(field(one, 'type'));
    return fields(one, 'name').map((name) => ({
      name: reader.text(name),
      type,
      ...(/variadic/.test(one.type) && { rest: 'positional' as const }),
    }));
  });
}

/** A node of our own, which keeps a function's body together with its results. */
function bodyOf(tree: Tree): Tree | undefined {
  return field(tree, 'body') && { ...tree, type: 'function_body' };
}

const ZERO_VALUES: Readonly<Record<string, boolean | string>> = { bool: false, string: '' };

/** Named results are variables that start at their zero value. */
const functionBody: Rule = (tree, reader) => {
  const { line } = tree;
  const result = field(tree, 'result');
  const results = result?.type === 'parameter_list' ? parameters(result, reader) : [];
  const outer = reader.results;
  reader.results = results.map(({ name }) => name);
  const body = reader.code(field(tree, 'body'));
  reader.results = outer;
  const declarations = results.map(
    ({ name, type = '' }): Code => ({
      is: 'assign',
      declares: true,
      target: { is: 'name', name, line },
      value: { is: 'constant', value: ZERO_VALUES[type] ?? (/^u?int/.test(type) ? 0 : null), line },
      line,
    }),
  );
  return results.length === 0 ? body : { is: 'block', items: [...declarations, body], line };
};

/** A bare `return` returns the named results. Any other sets them, which deferred functions can see. */
const returnRule: Rule = (tree, reader) => {
  const { line } = tree;
  const given = named(tree)[0];
  const value = given && several(given, reader);
  const items = reader.results.map((name): Code => ({ is: 'name', name, line }));
  const target: Code | undefined = items.length > 1 ? { is: 'list', items, line } : items[0];
  const returned: Code | undefined =
    target && value ? { is: 'assign', target, value, line } : (value ?? target);
  return { is: 'return', ...(returned && { value: returned }), line };
};

const method: Rule = (tree, reader) => {
  const receiver = named(field(tree, 'receiver') ?? tree)[0];
  const type = reader
    .text(receiver && field(receiver, 'type'))
    .replace(/^\*/, '')
    .replace(/\[.*/, '');
  reader.selfName = reader.text(receiver && field(receiver, 'name')) || undefined;
  const node = reader.declare({
    name: reader.text(field(tree, 'name')),
    line: tree.line,
    parameters: parameters(field(tree, 'parameters'), reader),
    body: bodyOf(tree),
    owner: reader.classNamed(type, tree.line),
  });
  reader.selfName = undefined;
  return { is: 'nothing', line: node.line };
};

/** A function that returns one of the file's structs is its constructor, and gives it its expiry. */
const declare: Rule = (tree, reader) => {
  const given = parameters(field(tree, 'parameters'), reader);
  const name = reader.text(field(tree, 'name'));
  const node = reader.declare({ name, line: tree.line, parameters: given, body: bodyOf(tree) });
  const result = /\w+/.exec(reader.text(field(tree, 'result')))?.[0];
  const owner = reader.unit.classes.find((one) => one.name === result);
  if (owner === undefined) return node;
  walk(node, (code) => {
    for (const [key, value] of code.is === 'object' ? code.entries : []) {
      const label = key.is === 'constant' ? String(key.value) : '';
      if (!DURATION.test(label) || !owner.types.has(label)) continue;
      const { line } = key;
      const other = owner.fields.get(label);
      owner.fields.set(
        label,
        other ? choice({ is: 'name', name: `made by ${name}`, line }, value, other, line) : value,
      );
      owner.parameters = [...owner.parameters, ...given.filter((one) => namesIn(value).includes(one.name))];
    }
  });
  return node;
};

const typeSpec: Rule = (tree, reader) => {
  const node = reader.classNamed(reader.text(field(tree, 'name')), tree.line);
  const struct = field(tree, 'type');
  for (const one of named((struct && child(struct, 'field_declaration_list')) ?? { ...tree, children: [] }))
    for (const name of fields(one, 'name'))
      node.types.set(reader.text(name), reader.text(field(one, 'type')));
  return nothing(tree, reader);
};

/** Either one multi-valued expression, or one value per name. */
const several = (tree: Tree | undefined, reader: Reader): Code => {
  const items = tree ? named(tree) : [];
  return items.length === 1 ? reader.code(items[0]) : tree ? list(tree, reader) : { is: 'nothing', line: 0 };
};

const assignment: Rule = (tree, reader) => {
  const [target, value] = [several(field(tree, 'left'), reader), several(field(tree, 'right'), reader)];
  const op = reader.text(field(tree, 'operator'));
  const line = tree.line;
  if (tree.type === 'short_var_declaration') return { is: 'assign', declares: true, target, value, line };
  return {
    is: 'assign',
    target,
    value: op && op !== '=' ? binary(target, op.slice(0, -1), value, line) : value,
    line,
  };
};

/** The constants that `iota` numbers are the members of an enum. */
function enumMember(tree: Tree, reader: Reader): Code | undefined {
  if (tree.type !== 'const_spec' || !/^(iota( *\+ *1)?)?$/.test(reader.text(field(tree, 'value'))))
    return undefined;
  const { line } = tree;
  const name = `N${reader.text(field(tree, 'name'))}`;
  reader.unit.enumMembers.add(`Iota.${name}`);
  return { is: 'member', of: { is: 'name', name: 'Iota', line }, name, line };
}

/** A map or mutex of the package `sync` is ready for use without an initialiser. */
function zeroValue(tree: Tree, reader: Reader): Code | undefined {
  const name = reader.text(field(tree, 'type')).replace(/^\*/, '');
  return /^sync\.(Map|Mutex|RWMutex)$/.test(name)
    ? { is: 'call', name, args: [], makes: true, line: tree.line }
    : undefined;
}

const declaration: Rule = (tree, reader) => {
  const value = field(tree, 'value');
  const names = fields(tree, 'name');
  const node = enumMember(tree, reader) ?? (value ? several(value, reader) : zeroValue(tree, reader));
  if (node === undefined) return nothing(tree, reader);
  const [only] = names;
  if (!reader.inFunction && names.length === 1) reader.declareField(reader.text(only), node);
  const target: Code =
    names.length === 1
      ? reader.code(only)
      : { is: 'list', items: names.map((one) => reader.code(one)), line: tree.line };
  return { is: 'assign', declares: true, target, value: node, line: tree.line };
};

const forRule: Rule = (tree, reader) => {
  const body = reader.code(field(tree, 'body'));
  const range = child(tree, 'range_clause');
  if (range)
    return each(reader.code(field(range, 'right')), several(field(range, 'left'), reader), body, tree.line);
  const clause = child(tree, 'for_clause');
  const test = clause ? field(clause, 'condition') : named(tree).find((one) => one.field !== 'body');
  const node = loop(test && reader.code(test), body, tree.line);
  if (clause === undefined) return node;
  return { is: 'block', items: [reader.code(field(clause, 'initializer')), node], line: tree.line };
};

const composite: Rule = (tree, reader) => {
  const elements = named(field(tree, 'body') ?? tree);
  const value = (one: Tree | undefined) =>
    reader.code(one && one.type === 'literal_element' ? named(one)[0] : one);
  if (!elements.some(({ type }) => type === 'keyed_element'))
    return { is: 'list', items: elements.map(value), line: tree.line };
  const key = (one: Tree): Code => ({
    is: 'constant',
    value: reader.text(one).replace(/"/g, ''),
    line: one.line,
  });
  return {
    is: 'object',
    entries: elements.map((one) => [key(named(one)[0] ?? one), value(named(one)[1])] as const),
    line: tree.line,
  };
};

/** `switch { case a: … }`, `select`: the first matching case. */
const cases: Rule = (tree, reader) => {
  const value = field(tree, 'value');
  const first = field(tree, 'initializer');
  const node = tree.children
    .filter(({ type }) => /_case$/.test(type))
    .reduceRight<Code | undefined>((rest, one) => {
      const label = field(one, 'value') ?? field(one, 'communication') ?? field(one, 'type');
      const body = reader.block(
        named(one).filter((part) => part !== label),
        one.line,
      );
      if (label === undefined) return body;
      const wanted = label.type === 'expression_list' ? reader.code(named(label)[0]) : reader.code(label);
      return choice(
        value ? binary(reader.code(value), '==', wanted, one.line) : wanted,
        body,
        rest,
        one.line,
      );
    }, undefined);
  const items = [...(first ? [reader.code(first)] : []), ...(node ? [node] : [])];
  const body: Code = { is: 'block', items, line: tree.line };
  if (tree.type === 'select_statement') return body;
  // `break` exits the switch.
  return {
    is: 'loop',
    testLast: true,
    test: { is: 'constant', value: false, line: tree.line },
    body,
    line: tree.line,
  };
};

/** The grammar reads `f[T](x)` as a conversion to a generic type. */
const conversion: Rule = (tree, reader) => {
  const [type, value] = [field(tree, 'type'), reader.code(field(tree, 'operand'))];
  if (type?.type !== 'generic_type') return value;
  return callOf(reader.code(field(type, 'type')), [{ value }], tree.line);
};

/** With any other number of arguments, it reads the `[T]` as an index. */
const callRule: Rule = (tree, reader) => {
  const callee = field(tree, 'function');
  const given = args(field(tree, 'arguments'), reader);
  const [name, first] = [reader.text(callee), given[0]?.value];
  if (first && (name === 'any' || (name === 'string' && first.is === 'constant'))) return first;
  const isGeneric = callee?.type === 'index_expression' && !field(callee, 'index')?.type.endsWith('_literal');
  return callOf(reader.code(isGeneric ? field(callee, 'operand') : callee), given, tree.line);
};

export const GO: Rules = {
  ...SHARED,
  interpreted_string_literal: plainString,
  raw_string_literal: plainString,
  int_literal: number,
  float_literal: number,
  selector_expression: (tree, reader) => ({
    is: 'member',
    of: reader.code(field(tree, 'operand')),
    name: reader.text(field(tree, 'field')),
    line: field(tree, 'field')?.line ?? tree.line,
  }),
  index_expression: (tree, reader) => ({
    is: 'index',
    of: reader.code(field(tree, 'operand')),
    index: reader.code(field(tree, 'index')),
    line: tree.line,
  }),
  type_assertion_expression: (tree, reader) => reader.code(field(tree, 'operand')),
  type_conversion_expression: conversion,
  call_expression: callRule,
  type_identifier: SHARED.identifier as Rule,
  package_identifier: SHARED.identifier as Rule,
  qualified_type: (tree, reader) => ({
    is: 'member',
    of: reader.code(field(tree, 'package')),
    name: reader.text(field(tree, 'name')),
    line: tree.line,
  }),
  composite_literal: composite,
  func_literal: (tree, reader) =>
    reader.fn({
      name: '',
      line: tree.line,
      parameters: parameters(field(tree, 'parameters'), reader),
      body: bodyOf(tree),
    }),
  function_declaration: declare,
  method_declaration: method,
  type_spec: typeSpec,
  statement_list: SHARED.block as Rule,
  expression_list: several as Rule,
  short_var_declaration: assignment,
  assignment_statement: assignment,
  var_spec: declaration,
  const_spec: declaration,
  for_statement: forRule,
  expression_switch_statement: cases,
  type_switch_statement: cases,
  select_statement: cases,
  function_body: functionBody,
  return_statement: returnRule,
  defer_statement: (tree, reader) => ({ is: 'defer', call: reader.code(named(tree)[0]), line: tree.line }),
  go_statement: (tree, reader) => ({ is: 'spawn', call: reader.code(named(tree)[0]), line: tree.line }),
  inc_statement: count,
  dec_statement: count,
  import_declaration: nothing,
  package_clause: nothing,
};
