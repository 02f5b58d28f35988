/** Tells a forwarder that only copies and converts its arguments from one that may send something else. */
import type { Call, Code, Fn } from '../../syntax/code.ts';
import { verbOf } from '../../syntax/verbs.ts';
import { namesIn, walk } from '../../syntax/walk.ts';
import type { SymbolTable } from './symbols.ts';

const OPTION = /^(nx|[ep]x(at)?|p?expire(at)?)$/i;
/** Methods that add or remove items. */
const EDITS = /^(array_)?(push|append|extend|insert|add|update|splice|pop|remove|filter)$/i;

/** Whether the function may add an option such as `EX` to the commands that it is given. */
export const mentionsOption = ({ body }: Fn): boolean => namesIn(body).some((name) => OPTION.test(name));

/** Whether `calls` pass on the whole command that starts at the parameter `first`, and nothing more. */
export function isVerbatim(fn: Fn, first: number, calls: readonly Call[], symbols: SymbolTable): boolean {
  const parameters = fn.parameters.slice(first);
  // Without a rest parameter, the operands are in one list, which holds the name or follows it.
  const last = parameters.findIndex(({ rest }) => rest === 'positional');
  const sources = parameters.filter(({ rest }, i) => rest || i <= (last < 0 ? 1 : last));
  const copies = new Set(sources.flatMap(({ name, pattern }) => [name, ...namesIn(pattern)]));
  const mentionsCopy = (code: Code | undefined): boolean => namesIn(code).some((name) => copies.has(name));
  const isCopy = (code: Code): boolean => {
    switch (code.is) {
      case 'name':
        return copies.has(code.name);
      // As in `all[0]` and `all.slice(1)`, which separate the name from the operands.
      case 'constant':
        return code.value === 0 || code.value === 1;
      case 'index':
        return isCopy(code.of) && isCopy(code.index);
      case 'list':
      case 'block':
        return code.items.every(isCopy);
      case 'call':
        return (
          mentionsCopy(code) &&
          symbols.functions(code.name, fn.unit).length === 0 &&
          inputsOf(code)
            .filter((one) => mentionsCopy(one) || !(one === code.of || code.name.endsWith('map')))
            .every(isCopy)
        );
      default:
        return code.is === 'function';
    }
  };
  let edits = false;
  walk(fn.body, (code) => {
    if (code.is === 'constant') edits ||= OPTION.test(String(code.value));
    if (code.is === 'assign') {
      const isCopied = !('of' in code.target) && mentionsCopy(code.value) && isCopy(code.value);
      if (isCopied) for (const name of namesIn(code.target)) copies.add(name);
      else edits ||= mentionsCopy('of' in code.target ? code.target.of : code.target);
    }
    if (code.is !== 'call') return;
    edits ||= verbOf(code.name) === 'expire' || code.args.some(({ name = '' }) => OPTION.test(name));
    edits ||= EDITS.test(code.name) && mentionsCopy(inputsOf(code)[0]);
  });
  const used = namesIn(fn.body);
  return (
    !edits &&
    sources.every(({ name, rest }) => !rest || used.includes(name)) &&
    calls.every(({ name, args }) => {
      const values = args.map(({ value }) => value);
      // A client or a context may come first.
      const start = name.startsWith('call_user_func') ? 1 : values.findIndex(mentionsCopy);
      return values.slice(Math.max(0, start)).every(isCopy);
    })
  );
}

const inputsOf = ({ of, args }: Call): Code[] => [...(of ? [of] : []), ...args.map(({ value }) => value)];
