import type { Argument, Catch, Code, Parameter } from '../code.ts';
import {
  assign,
  call,
  choice,
  each,
  ifRule,
  inner,
  jump,
  list,
  loop,
  nothing,
  SHARED,
  template,
  tryCode,
  unary,
} from '../common.ts';
import type { Reader, Rule, Rules } from '../reader.ts';
import { child, field, named, type Tree } from '../tree.ts';

const plain = (text: string) => text.replace(/^[:@&*]+/, '').replace(/:$/, '');

function parameters(tree: Tree | undefined, reader: Reader): Parameter[] {
  return (tree ? named(tree) : []).map((one) => {
    const value = field(one, 'value');
    return {
      name: plain(reader.text(field(one, 'name') ?? one)),
      ...(one.type === 'splat_parameter' && { rest: 'positional' as const }),
      ...(one.type === 'hash_splat_parameter' && { rest: 'keyword' as const }),
      ...(value && { byDefault: reader.code(value) }),
    };
  });
}

function args(tree: Tree | undefined, reader: Reader): Argument[] {
  return (tree ? named(tree) : []).map((one) =>
    one.type === 'pair'
      ? {
          name: plain(reader.text(field(one, 'key'))),
          value: reader.code(field(one, 'value') ?? field(one, 'key')),
        }
      : { value: reader.code(one) },
  );
}

/** A body with its `rescue`, `else` and `ensure`. */
const body: Rule = (tree, reader) => {
  const parts = named(tree);
  const rescues = parts.filter(({ type }) => type === 'rescue');
  const last = parts.find(({ type }) => type === 'ensure');
  const otherwise = parts.find(({ type }) => type === 'else');
  const rest = parts.filter(({ type }) => !/^(rescue|ensure|else|heredoc_body)$/.test(type));
  const node = reader.block(rest, tree.line);
  if (rescues.length === 0 && last === undefined) return node;
  return tryCode(
    node,
    rescues.map((one) => handler(one, reader)),
    last && reader.block(named(last), last.line),
    tree.line,
    otherwise && reader.block(named(otherwise), otherwise.line),
  );
};

const handler = (tree: Tree, reader: Reader): Catch => ({
  types: reader.text(field(tree, 'exceptions')).match(/\w+/g) ?? [],
  name: reader.text(field(tree, 'variable')).replace(/^=>\s*/, ''),
  body: reader.code(field(tree, 'body')),
  line: tree.line,
});

const blockFn: Rule = (tree, reader) =>
  reader.fn({
    name: '',
    line: tree.line,
    parameters: parameters(field(tree, 'parameters'), reader),
    body: field(tree, 'body'),
  });

const callRule: Rule = (tree, reader) => {
  const of = field(tree, 'receiver');
  const name = reader.text(field(tree, 'method'));
  const block = field(tree, 'block');
  const inside = block && field(block, 'body');
  if (of === undefined && name === 'loop' && inside) return loop(undefined, reader.code(inside), tree.line);
  const given = args(field(tree, 'arguments'), reader);
  if (of && block && inside && /^(times|each|upto)$/.test(name)) {
    const [target] = parameters(field(block, 'parameters'), reader);
    const one: Code = { is: 'name', name: target?.name ?? '_', line: tree.line };
    return each(reader.code(of), one, reader.code(inside), tree.line);
  }
  if (of === undefined && name === 'raise')
    return { is: 'throw', ...(given[0] && { value: given[0].value }), line: tree.line };
  // Unlike `x.to_i`, `x&.to_i` leaves a nil as it is.
  if (of && /^(to_[if]|seconds|minutes)$/.test(name) && reader.text(tree).endsWith(`&.${name}`))
    return reader.code(of);
  const hasSplat = named(field(tree, 'arguments') ?? tree).some(({ type }) =>
    /^(splat|forward)_argument$/.test(type),
  );
  const all: Argument[] = block
    ? [...given, { value: reader.code(block), ...(!hasSplat && { isBlock: true }) }]
    : given;
  const called = call(of && reader.code(of), name || '()', all, field(tree, 'method')?.line ?? tree.line);
  return name === 'new' && of
    ? ({ ...call(undefined, reader.text(of).split('::').at(-1) ?? '', all, tree.line), makes: true } as Code)
    : called;
};

const methodRule: Rule = (tree, reader) => {
  const name = reader.text(field(tree, 'name'));
  return reader.declare({
    name,
    line: tree.line,
    parameters: parameters(field(tree, 'parameters'), reader),
    body: field(tree, 'body'),
    constructs: name === 'initialize',
  });
};

/** A module overrides those that earlier statements have included. */
function mixinsOf(tree: Tree, reader: Reader): string[] {
  return (field(tree, 'body')?.children ?? [])
    .filter((one) => /^(include|prepend|extend)$/.test(reader.text(field(one, 'method'))))
    .toReversed()
    .flatMap((one) => reader.text(field(one, 'arguments')).match(/[\w:]+/g) ?? []);
}

const classRule: Rule = (tree, reader) =>
  reader.class(
    reader.text(field(tree, 'name')).split('::').at(-1) ?? '',
    tree.line,
    {
      path: reader.text(field(tree, 'name')).match(/\w+/g) ?? [],
      parents: reader.text(field(tree, 'superclass')).match(/\w+/g) ?? [],
      mixins: mixinsOf(tree, reader),
    },
    () => {
      for (const one of named(field(tree, 'body') ?? { ...tree, children: [] })) {
        const node = reader.code(one);
        if (node.is === 'assign' && node.target.is === 'name')
          reader.declareField(node.target.name, node.value);
      }
    },
  );

const modifier =
  (isUnless: boolean): Rule =>
  (tree, reader) => {
    const test = reader.code(field(tree, 'condition'));
    const then = reader.code(field(tree, 'body'));
    return choice(isUnless ? { is: 'not', value: test, line: tree.line } : test, then, undefined, tree.line);
  };

const unless: Rule = (tree, reader) => {
  const node = ifRule(tree, reader);
  return node.is === 'if' ? { ...node, test: { is: 'not', value: node.test, line: tree.line } } : node;
};

const whileRule: Rule = (tree, reader) => {
  const test = reader.code(field(tree, 'condition'));
  const isUntil = tree.type.startsWith('until');
  return loop(
    isUntil ? { is: 'not', value: test, line: tree.line } : test,
    reader.code(field(tree, 'body')),
    tree.line,
  );
};

const caseRule: Rule = (tree, reader) => {
  const value = field(tree, 'value');
  const parts = named(tree).filter(({ type }) => type === 'when' || type === 'else');
  const node = parts.reduceRight<Code | undefined>((rest, one) => {
    const wanted = field(one, 'pattern');
    if (wanted === undefined) return reader.block(named(one), one.line);
    const is = reader.code(wanted);
    const test: Code = value
      ? { is: 'binary', op: '==', left: reader.code(value), right: is, line: one.line }
      : is;
    return choice(test, reader.code(field(one, 'body')), rest, one.line);
  }, undefined);
  return node ?? nothing(tree, reader);
};

/** Heredoc bodies follow the line, in the order of their openers. */
function heredocs(tree: Tree): Tree[] {
  return tree.type === 'heredoc_body' ? [tree] : tree.children.flatMap(heredocs);
}
const bodies = new WeakMap<Reader, Tree[]>();

const string: Rule = (tree, reader) => template(tree, reader, /_content$/, /_end$/);
const returned: Rule = (tree, reader) => {
  const given = child(tree, 'argument_list');
  const values = given ? named(given) : [];
  const value = values.length === 1 ? reader.code(values[0]) : given && list(given, reader);
  return { is: 'return', ...(value && { value }), line: tree.line };
};

export const RUBY: Rules = {
  ...SHARED,
  program: (tree, reader) => {
    bodies.set(reader, heredocs(tree));
    return body(tree, reader);
  },
  heredoc_beginning: (tree, reader) => {
    const next = bodies.get(reader)?.shift();
    return next ? string(next, reader) : nothing(tree, reader);
  },
  heredoc_body: nothing,
  self: (tree) => ({ is: 'self', line: tree.line }),
  constant: SHARED.identifier as Rule,
  instance_variable: (tree, reader) => ({
    is: 'member',
    of: { is: 'self', line: tree.line },
    name: plain(reader.text(tree)),
    line: tree.line,
  }),
  class_variable: (tree, reader) => ({
    is: 'member',
    of: { is: 'self', line: tree.line },
    name: plain(reader.text(tree)),
    line: tree.line,
  }),
  global_variable: SHARED.identifier as Rule,
  scope_resolution: (tree, reader) => ({
    is: 'member',
    of: reader.code(field(tree, 'scope')),
    name: reader.text(field(tree, 'name')),
    line: tree.line,
  }),
  string,
  bare_string: string,
  chained_string: (tree, reader) => ({
    is: 'text',
    parts: named(tree).map((one) => reader.code(one)),
    line: tree.line,
  }),
  simple_symbol: (tree, reader) => ({ is: 'constant', value: plain(reader.text(tree)), line: tree.line }),
  hash_key_symbol: (tree, reader) => ({ is: 'constant', value: plain(reader.text(tree)), line: tree.line }),
  interpolation: inner,
  array: list,
  string_array: list,
  hash: (tree, reader) => ({
    is: 'object',
    entries: fieldsOf(tree).map(
      (one) => [reader.code(field(one, 'key')), reader.code(field(one, 'value'))] as const,
    ),
    line: tree.line,
  }),
  element_reference: (tree, reader) => {
    const [of, index] = named(tree);
    return { is: 'index', of: reader.code(of), index: reader.code(index), line: tree.line };
  },
  binary: SHARED.binary_expression as Rule,
  unary,
  call: callRule,
  assignment: assign,
  operator_assignment: assign,
  left_assignment_list: list,
  right_assignment_list: list,
  parenthesized_statements: SHARED.block as Rule,
  if: ifRule,
  elsif: ifRule,
  unless,
  if_modifier: modifier(false),
  unless_modifier: modifier(true),
  conditional: (tree, reader) =>
    choice(
      reader.code(field(tree, 'condition')),
      reader.code(field(tree, 'consequence')),
      reader.code(field(tree, 'alternative')),
      tree.line,
    ),
  // biome-ignore lint/suspicious/noThenProperty: the name of a node, not of a method.
  then: SHARED.block as Rule,
  else: SHARED.block as Rule,
  do: SHARED.block as Rule,
  while: whileRule,
  until: whileRule,
  while_modifier: whileRule,
  until_modifier: whileRule,
  for: (tree, reader) =>
    each(
      reader.code(field(tree, 'value')),
      reader.code(field(tree, 'pattern')),
      reader.code(field(tree, 'body')),
      tree.line,
    ),
  case: caseRule,
  begin: body,
  body_statement: body,
  block_body: body,
  rescue_modifier: (tree, reader) =>
    tryCode(
      reader.code(field(tree, 'body')),
      [{ types: [], body: reader.code(field(tree, 'handler')), line: tree.line }],
      undefined,
      tree.line,
    ),
  block: blockFn,
  do_block: blockFn,
  lambda: (tree, reader) => {
    const inside = field(tree, 'body');
    return reader.fn({
      name: '',
      line: tree.line,
      parameters: parameters(field(tree, 'parameters'), reader),
      body: inside && field(inside, 'body'),
    });
  },
  method: methodRule,
  singleton_method: methodRule,
  class: classRule,
  module: classRule,
  singleton_class: (tree, reader) => {
    for (const one of named(field(tree, 'body') ?? tree)) reader.code(one);
    return nothing(tree, reader);
  },
  return: returned,
  next: (tree, reader) =>
    child(tree, 'argument_list') ? returned(tree, reader) : jump('continue')(tree, reader),
  break: jump('break'),
  retry: jump('retry'),
  redo: jump('continue'),
  yield: (tree, reader) => ({ is: 'yield', value: reader.code(named(tree)[0]), line: tree.line }),
};

function fieldsOf(tree: Tree): Tree[] {
  return named(tree).filter(({ type }) => type === 'pair');
}
