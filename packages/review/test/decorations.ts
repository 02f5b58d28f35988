/** Syntax that changes no behaviour, and the places in a source file where each language allows it. */
import { readFileSync } from 'node:fs';
import { extname } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { Language, type Node, Parser } from 'web-tree-sitter';
import { grammarFile } from '../src/own-files.ts';

/** Text to insert before and after a range of the source. */
export interface Decoration {
  readonly kind: string;
  readonly start: number;
  readonly end: number;
  readonly before: string;
  readonly after: string;
}

type Edit = Omit<Decoration, 'kind'>;
type Decorator = (node: Node) => Edit | false | null | undefined;
type Decorators = Readonly<Record<string, readonly Decorator[]>>;

const at = (offset: number, text: string): Edit => ({ start: offset, end: offset, before: text, after: '' });
const around = (node: Node, before: string, after: string): Edit => ({
  start: node.startIndex,
  end: node.endIndex,
  before,
  after,
});

function fieldOf(node: Node): string {
  const { parent } = node;
  return parent?.fieldNameForChild(parent.children.findIndex(({ id }) => id === node.id)) ?? '';
}
/** `parent.field`, as the grammar names them. */
const placeOf = (node: Node): string => `${node.parent?.type}.${fieldOf(node)}`;

const EXPRESSION =
  /^(identifier|variable_name|instance_variable|attribute|call|await|binary|unary|true|false|boolean|integer|number|(encapsed_)?string|template_string|object|array|list|lambda|arrow_function|field_access|(method_)?invocation|(call|member|await|binary|unary|unary_op|prefix_unary|new|selector|navigation|invocation|member_access|(member|function|scoped)_call|(array|object)_creation|lambda|interpolated_string)_expression|(comparison|boolean|binary|not)_operator|(string|interpreted_string|raw_string|int|integer|decimal_integer|number|boolean|func)_literal)$/;
const VALUE =
  /^((arguments|argument_list|array|list|return_statement|return_expression|await|await_expression|not_operator|parenthesized_expression|comparison_operator)\.|(argument|value_argument|property_declaration|variable_declarator|prefix_unary_expression)\.|\w+\.(right|condition|value|argument|operand|object|receiver)|(binary|boolean)\w*\.left|member_access_expression\.expression)$/;

/** Whether the node is an expression whose value is used, as opposed to a name, a type or an assignment's target. */
function isValue(node: Node): boolean {
  const { parent, type } = node;
  if (!parent || !node.isNamed || !EXPRESSION.test(type)) return false;
  // Kotlin's grammar takes the `!` of `!a.b()` for a part of the receiver.
  if (node.text.startsWith('!') && node.nextSibling?.type.match(/^(!!|\??\.)$/)) return false;
  if (parent.type === 'navigation_expression')
    return node.previousSibling === null && !/^[A-Z]/.test(node.text);
  if (parent.type === 'expression_list')
    return /^(return_statement\.|\w+\.(right|value))$/.test(placeOf(parent));
  if (node.nextSibling?.type === '=' || /pattern|^for_|^update/.test(parent.type)) return false;
  // The name of a class or a package is no value.
  if (/^(object|operand|expression)$/.test(fieldOf(node)) && NAMESPACE.test(node.text)) return false;
  return VALUE.test(placeOf(node));
}
const NAMESPACE =
  /^([A-Z][\w.]*|java\b.*|string|int|long|time|redis|fmt|errors|context|uuid|strconv|log|os|http|rand|hex|json|strings|sync|redsync|redislock)$/;

/** At the start of a statement, a parenthesis may continue the line above, or become a call's own. */
function startsStatement(node: Node): boolean {
  const { parent } = node;
  if (!parent) return false;
  if (
    /^(\w*block|(statement|argument)_list|program|source_file|lambda_literal|body_statement|begin|then|else|do)$/.test(
      parent.type,
    )
  )
    return !/[;(,]$/.test(node.previousSibling?.text ?? '');
  return parent.startIndex === node.startIndex && startsStatement(parent);
}

const wrap =
  (before: string, after: string, only = /./): Decorator =>
  (node) =>
    only.test(node.type) && isValue(node) && !startsStatement(node) && around(node, before, after);

/** Inserts text after the nodes of a type, in the places that match. */
const behind =
  (type: RegExp, place: RegExp, text: string, unless?: (node: Node) => unknown): Decorator =>
  (node) =>
    type.test(node.type) && place.test(placeOf(node)) && !unless?.(node) && at(node.endIndex, text);
const ahead =
  (type: RegExp, place: RegExp, text: string, unless?: (node: Node) => unknown): Decorator =>
  (node) =>
    type.test(node.type) && place.test(placeOf(node)) && !unless?.(node) && at(node.startIndex, text);
const hasSibling = (type: RegExp) => (node: Node) => node.parent?.children.some((one) => type.test(one.type));

const LIST = /argument|parameters|parameter_list|^(object|array|list|dictionary|hash)\./;
const OPERATOR = /^(&&|\|\||===?|!==?|=|:=)$/;
const STATEMENT = /^(statement_block|statement_list|compound_statement|block|body_statement|class_body)\./;

const inLists = (text: string): Decorator => behind(/^[(,]$/, LIST, text);
const afterOperators = (text: string): Decorator => behind(OPERATOR, /binary|assignment|declarat/, text);
const beforeDots = (text: string): Decorator =>
  ahead(/^(\.|->)$/, /member|navigation|invocation|field_access/, text);

/** Comments on lines of their own. Commented-out code is no code. */
const aboveStatements = (sign: string): Decorator[] =>
  [`it's done (once); see "a, b"`, 'store.del(key); return true'].map((text) => (node) => {
    if (!node.isNamed || !STATEMENT.test(`${node.parent?.type}.`)) return false;
    const { rootNode } = node.tree;
    const indent = /\n([ \t]*)$/.exec(rootNode.text.slice(0, node.startIndex - rootNode.startIndex))?.[1];
    return indent !== undefined && at(node.startIndex, `${sign} ${text}\n${indent}`);
  });

const INLINE = ' /* a, (b) */ ';
const WITH_BRACES: Decorators = {
  parentheses: [wrap('(', ')')],
  comments: [
    ...aboveStatements('//'),
    inLists(INLINE),
    inLists(' // a, (b)\n'),
    afterOperators(INLINE),
    (node) => isValue(node) && at(node.endIndex, INLINE),
  ],
  'line breaks': [inLists('\n'), afterOperators('\n'), beforeDots('\n'), ahead(/^\)$/, LIST, '\n')],
};
const WITH_HASHES: Decorators = {
  parentheses: [wrap('(', ')')],
  comments: [...aboveStatements('#'), inLists(' # a, (b)\n')],
  'line breaks': [inLists('\n'), ahead(/^\)$/, LIST, '\n')],
};

const STRING = /string/;
const CALLEE =
  /^(identifier|member_expression|navigation_expression|selector_expression|member_access_expression)$/;

const TYPESCRIPT: Decorators = {
  ...WITH_BRACES,
  'type arguments': ['<T>', '<Map<string, { id: T }[]>>'].map((text) =>
    ahead(
      /^(arguments|template_string)$/,
      /^(call|new)_expression\.arguments/,
      text,
      hasSibling(/type_arguments/),
    ),
  ),
  annotations: [
    behind(
      /^identifier$/,
      /^(variable_declarator\.name|required_parameter\.pattern)/,
      ': any',
      hasSibling(/type_annotation/),
    ),
    behind(/^formal_parameters$/, /function/, ': any', hasSibling(/type_annotation/)),
    ahead(/^formal_parameters$/, /function/, '<T>', hasSibling(/type_parameters/)),
  ],
  casts: [
    wrap('(', ' as any)', /^(?!arrow)/),
    wrap('((', ') satisfies unknown)'),
    wrap('(<any>(', '))'),
    wrap('', '!', /^(identifier|member_expression|call_expression)$/),
  ],
};

const DECORATORS: Readonly<Record<string, readonly [grammar: string, Decorators]>> = {
  '.js': ['javascript', WITH_BRACES],
  '.mjs': ['javascript', WITH_BRACES],
  '.ts': ['typescript', TYPESCRIPT],
  '.py': [
    'python',
    {
      ...WITH_HASHES,
      annotations: [
        behind(/^(identifier|attribute)$/, /^assignment\.left/, ': Any', hasSibling(/^(type|assignment)$/)),
        behind(
          /^identifier$/,
          /^(parameters\.|default_parameter\.name)/,
          ': Any',
          (node) => node.parent?.parent?.type === 'lambda_parameters',
        ),
        behind(/^parameters$/, /^function_definition/, ' -> Any', hasSibling(/^type$/)),
        ahead(/^parameters$/, /^function_definition/, '[T]'),
      ],
      casts: [wrap('cast(Any, ', ')'), wrap('typing.cast("T", ', ')')],
    },
  ],
  '.rb': [
    'ruby',
    {
      ...WITH_HASHES,
      parentheses: [
        (node) =>
          !node.text.includes('<<') &&
          !node.childForFieldName('arguments')?.text.match(/^[^(]/) &&
          wrap('(', ')')(node),
        (node) =>
          node.type === 'identifier' &&
          /^(body_statement|begin|then)\./.test(placeOf(node)) &&
          node.tree.rootNode.text.split(new RegExp(`\\b${node.text}\\b`)).length === 2 &&
          at(node.endIndex, '()'),
      ],
    },
  ],
  '.java': [
    'java',
    {
      ...WITH_BRACES,
      'type arguments': [behind(/^\.$/, /^method_invocation/, '<T>', hasSibling(/type_arguments/))],
      annotations: [
        ahead(
          /^(local_variable_declaration|formal_parameter)$/,
          /^(block|formal_parameters)/,
          '@SuppressWarnings("all") ',
        ),
      ],
      casts: [wrap('((Object) (', '))', /^(?!lambda)/), wrap('(String) ', '', STRING)],
    },
  ],
  '.kt': [
    'kotlin',
    {
      ...WITH_BRACES,
      'type arguments': ['<T>', '<List<T?>>'].map((text) =>
        behind(CALLEE, /^call_expression/, text, hasSibling(/type_arguments/)),
      ),
      annotations: [behind(/^identifier$/, /^variable_declaration/, ': Any?', hasSibling(/type$/))],
      casts: [wrap('((', ') as Any?)')],
    },
  ],
  '.go': [
    'go',
    {
      ...WITH_BRACES,
      'line breaks': [inLists('\n'), afterOperators('\n'), behind(/^\.$/, /^selector_expression/, '\n')],
      'type arguments': ['[T]', '[*T, []byte]'].map((text) =>
        behind(/^identifier$/, /^call_expression\.function/, text, ({ text: name }) =>
          /^(len|make|append|new|panic|close|delete|string|u?int\d*|float\d+)$/.test(name),
        ),
      ),
      casts: [wrap('any(', ')', /identifier|literal/), wrap('string(', ')', STRING)],
    },
  ],
  '.php': [
    'php',
    {
      ...WITH_BRACES,
      annotations: [
        ahead(/^variable_name$/, /^simple_parameter\.name/, 'mixed ', hasSibling(/type$/)),
        behind(
          /^formal_parameters$/,
          /^(method_declaration|function_definition)/,
          ': mixed',
          hasSibling(/type$/),
        ),
      ],
      casts: [wrap('(string) ', '', STRING), wrap('(int) ', '', /^integer$/)],
    },
  ],
  '.cs': [
    'csharp',
    {
      ...WITH_BRACES,
      'type arguments': ['<T>', '<Dictionary<string,\nT>>'].map((text) =>
        behind(CALLEE, /^invocation_expression\.function/, text, (node) => /(>|nameof)$/.test(node.text)),
      ),
      casts: [
        wrap('((dynamic)(', '))', /^(?!lambda)/),
        wrap('(', ' as string)', STRING),
        wrap('', '!', /^(identifier|member_access_expression|invocation_expression)$/),
      ],
    },
  ],
};

await Parser.init();
const parsers = new Map<string, Promise<Parser>>();

async function parserFor(grammar: string): Promise<Parser> {
  return new Parser().setLanguage(
    await Language.load(brotliDecompressSync(readFileSync(grammarFile(grammar)))),
  );
}

/** All that the file could get. The contents of its strings are left alone. */
export async function decorationsFor(name: string, text: string): Promise<Decoration[]> {
  const [grammar, decorators = {}] = DECORATORS[extname(name)] ?? [];
  const tree = grammar && (await parsers.getOrInsertComputed(grammar, parserFor)).parse(text);
  if (!tree) return [];
  const nodesIn = (node: Node): Node[] =>
    /string|heredoc|comment|import|annotation$|attribute_list/.test(node.type)
      ? [node]
      : [node, ...node.children.flatMap(nodesIn)];
  const found = nodesIn(tree.rootNode).flatMap((node) =>
    Object.entries(decorators).flatMap(([kind, all]) => {
      return all.flatMap((decorator) => {
        const edit = decorator(node);
        return edit ? [{ kind, ...edit }] : [];
      });
    }),
  );
  tree.delete();
  return found;
}

/** The new text, and for each of its lines the original one. Of those for one range and kind, the first is used. */
export function decorated(text: string, all: readonly Decoration[]): { text: string; origins: number[] } {
  const decorations = [...Map.groupBy(all, ({ kind, start, end }) => `${kind} ${start} ${end}`).values()]
    .flatMap((same) => same.slice(0, 1))
    .sort((a, b) => a.start - b.start || b.end - a.end);
  // At one offset, ranges end from the inside out, then points follow, and then ranges start from the outside in.
  const ranges = decorations.filter(({ start, end }) => start < end);
  const insertions = [
    ...ranges.toReversed().map(({ end, after }) => ({ offset: end, inserted: after })),
    ...decorations
      .filter(({ start, end }) => start === end)
      .map(({ start, before }) => ({ offset: start, inserted: before })),
    ...ranges.map(({ start, before }) => ({ offset: start, inserted: before })),
    { offset: text.length, inserted: '' },
  ].sort((a, b) => a.offset - b.offset);
  const origins = [1];
  let [result, done, line] = ['', 0, 1];
  for (const { offset, inserted } of insertions) {
    const original = text.slice(done, offset);
    for (const _ of original.matchAll(/\n/g)) origins.push(++line);
    for (const _ of inserted.matchAll(/\n/g)) origins.push(line);
    result += original + inserted;
    done = offset;
  }
  return { text: result, origins };
}
