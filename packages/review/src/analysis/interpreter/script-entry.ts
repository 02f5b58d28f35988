/** Makes up a caller for a script that no traced call runs, so that it can be judged by its own text. */
import type { NamedScript } from '../../candidates/scripts.ts';
import type { Code, Fn } from '../../syntax/code.ts';
import { call } from '../../syntax/common.ts';
import { parse } from '../../syntax/parse.ts';
import { words } from '../../vocabulary.ts';
import { asLua, parametersOf, scriptOf } from '../redis/script.ts';
import type { Names } from './names.ts';

/** The words that tell the scripts of one lock apart. The others tell it from other locks. */
const ROLE =
  /\b(try|acquire|obtain|take|enter|claim|reserve|release|leave|exit|free|renew|extend|refresh|heartbeat|clean(up)?|prune|(un ?)?lock|scripts?|lua|redis|src|source)\b/g;

export const withoutRole = (names: string): string => words(names.replace(ROLE, ''));

/** The scripts with the same subject are assumed to get the same keys. */
export const subjectOf = ({ group, holder, name }: NamedScript): string =>
  `${group} ${withoutRole(words(holder, name))}`;

/** The made-up keys identify a lock across files, although they have no literal part. */
export const isScriptKey = (key: string): boolean => /^\{\d+ KEYS\[\d+\]\}$/.test(key);

/**
 * @param line where its findings are reported
 * @param subject a number for its `subjectOf`
 */
export function scriptEntry(
  script: NamedScript,
  line: number,
  subject: number,
  names: Names,
): Fn | undefined {
  const { file, name, holder } = script;
  const source = sourceOf(script, names);
  if (source === undefined || !/\breturn\b/.test(source)) return undefined;
  const { unit, unparsed } = parse(file, 'lua', asLua(source));
  // It may be a part of a script, which lacks the expiry.
  if (unparsed.length > 0) return undefined;
  const symbol = (text: string): Code => ({ is: 'name', name: text, line });
  const list = (table: string, item: (n: number) => Code): Code => {
    const indexes = [...source.matchAll(new RegExp(`${table}\\[(\\d\\d?)\\]`, 'g'))].map(([, n]) =>
      Number(n),
    );
    return {
      is: 'list',
      items: Array.from({ length: Math.max(1, ...indexes) }, (_, i) => item(i + 1)),
      line,
    };
  };
  const text = (value: string): Code => ({ is: 'constant', value, line });
  const argument = (written: string, name = written): Code =>
    isTime(source, written) ? call(undefined, 'now', [], line) : symbol(name);
  const entries = parametersOf(source).map((one) => [text(one), argument(`@${one}`, one)] as const);
  const operands: Code[] = [
    text(source),
    list('KEYS', (n) => symbol(`${subject} KEYS[${n}]`)),
    list('ARGV', (n) => argument(`ARGV[${n}]`)),
    ...(entries.length > 0 ? [{ is: 'object', entries, line } as const] : []),
  ];
  return {
    name,
    parameters: [],
    body: call(
      undefined,
      'eval',
      operands.map((value) => ({ value })),
      line,
    ),
    line,
    unit,
    decorators: [],
    owner: {
      name: holder,
      line,
      path: [],
      parents: [],
      mixins: [],
      parameters: [],
      fields: new Map(),
      types: new Map(),
      settings: new Set(),
      methods: new Map(),
    },
  };
}

function sourceOf({ literals, embedded }: NamedScript, names: Names): string | undefined {
  return embedded === undefined || embedded.code.is === 'list'
    ? literals.join('\n')
    : scriptOf(names.constant(embedded.code, embedded.unit))?.source;
}

const NOW = '(now\\w*|current_?time\\w*)';

/** The script calls this argument `now`, or removes the scores up to it, so it is the caller's time. */
function isTime(source: string, written: string): boolean {
  const argument = `(tonumber\\(\\s*)?${RegExp.escape(written)}(?!\\w)`;
  const forms = [`\\b${NOW}\\s*=\\s*`, `zremrangebyscore['"]\\s*,[^,]+,[^,]+,\\s*`];
  return (
    new RegExp(`^@${NOW}$`, 'i').test(written) ||
    forms.some((form) => new RegExp(form + argument, 'i').test(source))
  );
}
