/** Rules that several languages share, since their parsers name things alike. */
import type { Argument, Catch, Code, Resource } from './code.ts';
import type { Reader, Rule, Rules } from './reader.ts';
import { child, field, fields, named, type Tree } from './tree.ts';

export const inner: Rule = (tree, reader) => reader.code(named(tree).at(-1));
export const awaited: Rule = (tree, reader) => ({ ...inner(tree, reader), awaited: true });
const block: Rule = (tree, reader) => reader.block(named(tree), tree.line);
export const nothing: Rule = ({ line }) => ({ is: 'nothing', line });
const name: Rule = (tree, reader) => nameOf(reader.text(tree), tree.line, reader);
export const constant =
  (value: string | number | boolean | null): Rule =>
  ({ line }) => ({ is: 'constant', value, line });
export const jump =
  (is: 'break' | 'continue' | 'retry'): Rule =>
  ({ line }) => ({ is, line });
export const list: Rule = (tree, reader) => ({
  is: 'list',
  items: named(tree).map((one) => reader.code(one)),
  line: tree.line,
});

function nameOf(text: string, line: number, reader: Reader): Code {
  return text === reader.selfName ? { is: 'self', line } : { is: 'name', name: text, line };
}

export const number: Rule = (tree, reader) => ({
  is: 'constant',
  value:
    Number(
      reader
        .text(tree)
        .replace(/_/g, '')
        .replace(/[lLfFdDuUnNmM]+$/, ''),
    ) || 0,
  line: tree.line,
});

/** Includes a prefix such as Python's `f` or C#'s `@`. */
const OPENING_QUOTE = /^[@$a-zA-Z]*("{3}|'{3}|`|"|')\n?/;
const CLOSING_QUOTE = /("{3}|'{3}|`|"|')$/;

/** A string literal without interpolation. */
export const plainString: Rule = (tree, reader) => {
  const literal = reader.text(tree);
  const content = literal.replace(OPENING_QUOTE, '').replace(CLOSING_QUOTE, '');
  const value = literal.startsWith('@') ? content.replaceAll('""', '"') : unescaped(content);
  return { is: 'constant', value, line: tree.line };
};

/** Decodes the escape sequences that would keep an embedded Lua script from parsing. */
function unescaped(text: string): string {
  return text.replace(/\\([nrt"'\\\n])/g, (_, sign: string) =>
    sign === 'n' ? '\n' : /[rt]/.test(sign) ? ' ' : sign,
  );
}

/** An interpolated string: nodes in `texts` are literal parts, and all others are expressions. */
export function template(tree: Tree, reader: Reader, texts: RegExp, ignored = /start|end|brace/): Code {
  const parts = tree.children
    .filter(({ type, named: isNamed }) => isNamed && !ignored.test(type))
    .map(
      (part): Code =>
        texts.test(part.type) || /escape/.test(part.type)
          ? { is: 'constant', value: unescaped(reader.text(part)), line: part.line }
          : reader.code(part),
    );
  if (parts.length === 0) return { is: 'constant', value: '', line: tree.line };
  const texts_ = parts.map((part) => (part.is === 'constant' ? String(part.value) : undefined));
  if (!texts_.includes(undefined)) return { is: 'constant', value: texts_.join(''), line: tree.line };
  return { is: 'text', parts, line: tree.line };
}

const OPERATOR_ALIASES: Readonly<Record<string, string>> = {
  '===': '==',
  is: '==',
  eq: '==',
  '!==': '!=',
  '<>': '!=',
  '~=': '!=',
  'is not': '!=',
  and: '&&',
  or: '||',
  '..': '+',
};

export function binary(left: Code, op: string, right: Code, line: number): Code {
  const same = OPERATOR_ALIASES[op] ?? op;
  if (same === '+') return { is: 'text', parts: [left, right], line };
  return { is: 'binary', op: same, left, right, line, ...(/^[!=]==$/.test(op) && { isStrict: true }) };
}

const binaryRule: Rule = (tree, reader) =>
  binary(
    reader.code(field(tree, 'left')),
    reader.text(field(tree, 'operator')),
    reader.code(field(tree, 'right')),
    tree.line,
  );

export const unary: Rule = (tree, reader) => {
  const value = reader.code(field(tree, 'argument') ?? field(tree, 'operand') ?? named(tree).at(-1));
  const text = reader.text(tree);
  if (/^(!|not\b)/.test(text)) return { is: 'not', value, line: tree.line };
  if (text.startsWith('-') && value.is === 'constant' && typeof value.value === 'number')
    return { ...value, value: -value.value };
  if (text.startsWith('-')) return { is: 'call', name: 'negate', args: [{ value }], line: tree.line };
  if (/^\+(?!\+)/.test(text)) return call(undefined, 'Number', [{ value }], tree.line);
  return value;
};

/** `n++` */
export const count: Rule = (tree, reader) => {
  const target = reader.code(field(tree, 'argument') ?? named(tree)[0]);
  const one: Code = { is: 'constant', value: reader.text(tree).includes('--') ? -1 : 1, line: tree.line };
  return {
    is: 'assign',
    target,
    value: { is: 'text', parts: [target, one], line: tree.line },
    line: tree.line,
  };
};

export const assign: Rule = (tree, reader) => {
  const [target, value] = [reader.code(field(tree, 'left')), reader.code(field(tree, 'right'))];
  const op = tree.children.find(({ named: isNamed, type }) => !isNamed && type.endsWith('='))?.type ?? '=';
  const line = tree.line;
  if (/^(=|:=)$/.test(op)) return { is: 'assign', target, value, line };
  // `x ||= y`, `x += y`
  return { is: 'assign', target, value: binary(target, op.slice(0, -1), value, line), line };
};

function test(tree: Tree, reader: Reader): Code {
  return reader.code(field(tree, 'condition'));
}

export function choice(test: Code, then: Code, otherwise: Code | undefined, line: number): Code {
  return { is: 'if', test, then, ...(otherwise && { else: otherwise }), line };
}

export const ifRule: Rule = (tree, reader) => {
  const otherwise = fields(tree, 'alternative');
  // `elif … elif … else`: each is the `else` of the one before.
  const last = otherwise.reduceRight<Code | undefined>((rest, one) => {
    const condition = field(one, 'condition');
    if (condition === undefined || /^(if_statement|if)$/.test(one.type)) return reader.code(one);
    return choice(
      reader.code(condition),
      reader.code(field(one, 'consequence') ?? field(one, 'body')),
      rest,
      one.line,
    );
  }, undefined);
  const then = reader.code(field(tree, 'consequence') ?? field(tree, 'body'));
  const node = choice(test(tree, reader), then, last, tree.line);
  const first = field(tree, 'initializer');
  return first === undefined ? node : { is: 'block', items: [reader.code(first), node], line: tree.line };
};

const whileRule: Rule = (tree, reader) =>
  loop(test(tree, reader), reader.code(field(tree, 'body')), tree.line);
const doRule: Rule = (tree, reader) => ({
  is: 'loop',
  test: test(tree, reader),
  testLast: true,
  body: reader.code(field(tree, 'body') ?? child(tree, 'block')),
  line: tree.line,
});

export function loop(test: Code | undefined, body: Code, line: number, after?: Code): Code {
  const endless = test === undefined || (test.is === 'constant' && Boolean(test.value));
  return { is: 'loop', ...(!endless && { test }), body, ...(after && { after }), line };
}

/** `for (a; b; c)` */
export function forRule(first: string, condition: string, after: string): Rule {
  return (tree, reader) => {
    const test = field(tree, condition);
    const node = loop(
      test && (test.type === 'empty_statement' ? undefined : reader.code(test)),
      reader.code(field(tree, 'body') ?? named(tree).at(-1)),
      tree.line,
      reader.code(field(tree, after)),
    );
    return { is: 'block', items: [reader.code(field(tree, first)), node], line: tree.line };
  };
}

/** A for-each loop, with an unknown number of iterations. */
export function each(over: Code, target: Code, body: Code, line: number): Code {
  return {
    is: 'loop',
    ...(over.is === 'name' && { over: over.name }),
    // A condition of its own, or the end of one loop would imply that the next is empty.
    test: { is: 'name', name: `more items ${line}`, line },
    body: {
      is: 'block',
      items: [assignItem(over, target, line), body],
      line,
    },
    line,
  };
}

/** Gives the variable of a loop an item that stands for all. */
export function assignItem(over: Code, target: Code, line: number): Code {
  const value: Code = { is: 'index', of: over, index: { is: 'name', name: 'each item', line }, line };
  return { is: 'assign', declares: true, target, value, line };
}

const returnRule: Rule = (tree, reader) => {
  const value = named(tree).at(-1);
  return { is: 'return', ...(value && { value: reader.code(value) }), line: tree.line };
};
export const throwRule: Rule = (tree, reader) => ({
  is: 'throw',
  value: reader.code(named(tree)[0]),
  line: tree.line,
});

export function tryCode(
  body: Code,
  catches: readonly Catch[],
  last: Code | undefined,
  line: number,
  otherwise?: Code,
): Code {
  return { is: 'try', body, catches, ...(last && { finally: last }), ...(otherwise && { otherwise }), line };
}

/** A block in which a declaration such as `using x = …` holds a resource until the block ends. */
export function blockWithResources(resourcesOf: (statement: Tree, reader: Reader) => Resource[]): Rule {
  const read = (statements: readonly Tree[], reader: Reader, line: number): Code => {
    const items: Code[] = [];
    for (const [i, statement] of statements.entries()) {
      const resources = resourcesOf(statement, reader);
      if (resources.length > 0) {
        const body = read(statements.slice(i + 1), reader, line);
        items.push({ is: 'using', resources, body, line: statement.line });
        break;
      }
      items.push(reader.code(statement));
    }
    return { is: 'block', items, line };
  };
  return (tree, reader) => read(named(tree), reader, tree.line);
}

export function call(of: Code | undefined, name: string, args: readonly Argument[], line: number): Code {
  return { is: 'call', ...(of && { of }), name, args, line };
}

/** A call with an arbitrary callee expression. */
export function callOf(called: Code, args: readonly Argument[], line: number): Code {
  if (called.is === 'name') return call(undefined, called.name, args, line);
  // In a multi-line chain, a call is located at its method name.
  if (called.is === 'member') return call(called.of, called.name, args, called.line);
  return call(called, '()', args, line);
}

export function args(tree: Tree | undefined, reader: Reader): Argument[] {
  return tree === undefined ? [] : named(tree).map((one) => ({ value: reader.code(one) }));
}

export const SHARED: Rules = {
  parenthesized_expression: inner,
  expression_statement: inner,
  // The jump is not followed, so it may leave the function as such a call may.
  goto_statement: (tree) => call(undefined, 'goto', [], tree.line),
  identifier: name,
  block,
  binary_expression: binaryRule,
  unary_expression: unary,
  assignment_expression: assign,
  if_statement: ifRule,
  while_statement: whileRule,
  do_statement: doRule,
  return_statement: returnRule,
  throw_statement: throwRule,
  assert_statement: (tree, reader) => {
    const [condition, ...message] = named(tree);
    const test: Code = { ...reader.code(condition), throwsIf: 'falsy' };
    if (message.length === 0) return test;
    return { is: 'block', items: [test, ...message.map((one) => reader.code(one))], line: tree.line };
  },
  break_statement: jump('break'),
  continue_statement: jump('continue'),
  true: constant(true),
  false: constant(false),
  null: constant(null),
  null_literal: constant(null),
  nil: constant(null),
  none: constant(null),
  integer: number,
  float: number,
  number,
  this: ({ line }) => ({ is: 'self', line }),
};

/** Records the names that an import statement renames. */
export function noteRenamed(tree: Tree, reader: Reader): void {
  for (const name of reader.text(tree).match(/\b\w+(?=\s+as\s)/g) ?? []) reader.unit.renamed.add(name);
}
