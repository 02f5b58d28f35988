/** Finds the Lua scripts in the reviewed files, with the names that the code gives them. */
import { basename, dirname } from 'node:path';
import type { Code, Unit } from '../syntax/code.ts';
import { LUA } from '../syntax/verbs.ts';
import { namesIn, parts } from '../syntax/walk.ts';
import { literalsOf } from './candidates.ts';

export interface NamedScript {
  readonly file: string;
  /** The line on which it begins. */
  readonly line: number;
  readonly name: string;
  /** The name of the object or class that holds it. */
  readonly holder: string;
  /** The scripts of one file, or the `.lua` files of one folder, may belong to the same lock. */
  readonly group: string;
  /** Its literal parts. */
  readonly literals: readonly string[];
  /** Absent for a `.lua` file. */
  readonly embedded?: { readonly code: Code; readonly unit: Unit };
}

export function scriptsIn(units: readonly Unit[], luaFiles: ReadonlyMap<string, string>): NamedScript[] {
  const files = [...luaFiles].map(
    ([file, text]): NamedScript => ({
      file,
      line: 1,
      name: basename(file, '.lua'),
      holder: basename(dirname(file)),
      group: dirname(file),
      literals: [text],
    }),
  );
  return [...files, ...units.flatMap(embeddedIn)];
}

/** Properties that say only that their value is a script. */
const GENERIC = /^(lua|script|source|src|code|body|text)$/i;

function embeddedIn(unit: Unit): NamedScript[] {
  const found = new Map<Code, NamedScript>();
  const { path: file } = unit;
  const visit = (code: Code, name: string, holder: string): void => {
    const literals = literalsOf(code);
    if (literals.length > 0 && LUA.test(literals.join(''))) {
      if (!found.has(code))
        found.set(code, {
          file,
          line: code.line,
          name,
          holder,
          group: file,
          literals,
          embedded: { code, unit },
        });
      return;
    }
    // What is appended to a builder is only a part of a script.
    if (code.is === 'call' && /^append/i.test(code.name)) return;
    const inner = (part: Code, label: string | undefined): void =>
      label && !GENERIC.test(label) && label !== name
        ? visit(part, label, code.is === 'object' ? name : holder)
        : visit(part, name, holder);
    if (code.is === 'object') {
      const own = wordOf(code.entries.find(([key]) => wordOf(key) === 'name')?.[1]);
      for (const [key, value] of code.entries) inner(value, own ?? wordOf(key));
    } else for (const part of parts(code)) inner(part, labelOf(code));
  };
  for (const { name, fields } of unit.classes) for (const [field, code] of fields) visit(code, field, name);
  for (const { name, body, owner } of unit.functions) visit(body, name, owner?.name ?? '');
  visit(unit.top, '', '');
  return [...found.values()];
}

const wordOf = (code: Code | undefined): string | undefined =>
  code?.is === 'constant' && /^[\w:.-]+$/.test(String(code.value)) ? String(code.value) : undefined;

/** `NAME = script`, `register('NAME', script)` */
function labelOf(code: Code): string | undefined {
  if (code.is === 'assign') return namesIn(code.target).at(-1);
  return code.is === 'call' &&
    code.args[0]?.value.is === 'constant' &&
    typeof code.args[0].value.value === 'string'
    ? wordOf(code.args[0].value)
    : undefined;
}
