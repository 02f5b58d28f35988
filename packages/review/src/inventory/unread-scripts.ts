/** Calls that load or run a script whose text was not found. It may be a lock, so they forbid an all-clear. */

import type { SymbolTable } from '../analysis/symbols/symbols.ts';
import type { Candidate } from '../candidates/candidates.ts';
import type { Code } from '../syntax/code.ts';
import { LUA } from '../syntax/verbs.ts';
import { namesIn, parts } from '../syntax/walk.ts';
import { REDIS } from '../vocabulary.ts';
import type { Site, Sites } from './sites.ts';

const SCRIPT_CALL =
  /^(eval_?sha|fcall|scriptEvaluate|register_script|defineCommand|defineScript|NewScript)(async)?$/i;

/** @param traced `file:line` of the calls whose script was interpreted */
export function unreadScripts(sites: Sites, symbols: SymbolTable, traced: ReadonlySet<string>): Candidate[] {
  const isRead = (site: Site, seen: Set<Code>): boolean => {
    const { file, call, fn } = site;
    if (seen.has(call) || traced.has(`${file}:${call.line}`) || leadsToScript(call, site, symbols, new Set()))
      return true;
    seen.add(call);
    // A wrapper runs the scripts of its callers.
    return site.keyIsParameter && sites.callersOf(fn).every((caller) => isRead(caller, seen));
  };
  return sites.all
    .filter((site) => symbols.usesRedis(site.fn.unit) && takesScript(site) && !isRead(site, new Set()))
    .map(({ file, call, key, fn }) => ({
      file,
      line: call.line,
      pattern: 'unread-script',
      timeout: 'unknown',
      key,
      function: fn.name,
      call,
    }));
}

function takesScript({ call: { name, of, args } }: Site): boolean {
  const receiver = namesIn(of).join(' ');
  if (/^eval$/i.test(name))
    return (
      of !== undefined && args.length > 1 && (REDIS.test(receiver) || /client|conn|\br\b/i.test(receiver))
    );
  // Spring's template also executes callbacks.
  if (name === 'execute')
    return /redis\w*template/i.test(receiver) && args.length > 1 && args[0]?.value.is !== 'function';
  return SCRIPT_CALL.test(name) && (of !== undefined || name === 'defineScript');
}

/** Whether the code contains a script, or names a variable or a reviewed file that does. */
function leadsToScript(code: Code, site: Site, symbols: SymbolTable, seen: Set<Code>): boolean {
  if (seen.has(code)) return false;
  seen.add(code);
  const { unit, owner } = site.fn;
  if (code.is === 'constant')
    return LUA.test(String(code.value)) || symbols.luaFile(code.value, unit) !== undefined;
  const definitions =
    code.is === 'name' || code.is === 'member'
      ? [
          owner?.fields.get(code.name),
          symbols.constant(code.name, unit)?.code,
          ...symbols.assignments(code.name, unit),
        ]
      : [];
  return [...parts(code), ...definitions].some((one) => one && leadsToScript(one, site, symbols, seen));
}
