/** Recognises the calls that end the program. */
import type { Call, Code, Unit } from '../../syntax/code.ts';
import { localsIn, namesIn, walk } from '../../syntax/walk.ts';
import type { Scope } from '../values/scope.ts';
import { parameterNamed, resolveCallee } from './callee.ts';
import { familyOf, type SymbolTable } from './symbols.ts';

/** `unwinds`: it is an exception, so `finally` blocks and deferred calls run. `halts`: nothing else runs. */
type Exit = 'unwinds' | 'halts';

/** These match the receiver and the name, joined by dots. */
const EXITS: Readonly<Record<string, Partial<Record<Exit, RegExp>>>> = {
  javascript: { halts: /^(global(This)?\.)?(process\.(exit|abort)|Deno\.exit)$/ },
  python: { unwinds: /^(_?sys\.exit|exit|quit|SystemExit)$/, halts: /^os\.(_exit|abort)$/ },
  ruby: { unwinds: /^((Kernel|Process)\.)?(exit|abort)$/, halts: /^((Kernel|Process)\.)?exit!$/ },
  go: { unwinds: /^panic$/, halts: /^(os|syscall|unix)\.Exit$/ },
  java: {
    halts:
      /^((java\.lang\.)?(System\.exit|Runtime\.getRuntime\.(exit|halt))|(kotlin\.system\.)?exitProcess)$/,
  },
  csharp: { halts: /^(System\.)?Environment\.(Exit|FailFast)$/ },
};

const EXIT_NAME = /exit|^(abort|quit|die|panic|halt|FailFast)$/i;
const GO_LOG_EXIT = /^(Fatal|Panic)(f|ln|w)?$/;
const GO_LOGGER = /^[gk]?log$|^logrus$|logger$|^(zap|sugar)$/i;

/** How the call ends the program, if it is the language's own function and not a namesake. */
export function exitOf(call: Call, scope: Scope, symbols: SymbolTable): Exit | undefined {
  const { unit } = scope;
  if (isFatalLog(call, unit)) return call.name.startsWith('Fatal') ? 'halts' : 'unwinds';
  if (!EXIT_NAME.test(call.name) || call.makes || call.of?.is === 'self') return undefined;
  // PHP reserves these names.
  if (unit.language === 'php') return !call.of && /^(exit|die)$/i.test(call.name) ? 'halts' : undefined;
  const [root = '', ...rest] = [...namesIn(call.of), call.name];
  const imported = importedAs(root, call.of === undefined, unit);
  const namesake = call.of === undefined ? resolveCallee(symbols, call, undefined, scope)?.fn : undefined;
  // In Python, another file's function hides a built-in one only if it is imported.
  const isOwn = namesake !== undefined && (unit.language !== 'python' || namesake.unit === unit);
  if (imported === undefined && (isOwn || isVariable(root, scope))) return undefined;
  if (parameterNamed(root, scope) !== undefined) return undefined;
  const callee = [imported ?? root, ...rest].join('.');
  const patterns = EXITS[familyOf(unit)];
  return (['unwinds', 'halts'] as const).find((exit) => patterns?.[exit]?.test(callee));
}

/** Go's `log.Fatal(…)` and `log.Panic(…)`, which other loggers imitate. */
export function isFatalLog({ name, of }: Call, { language }: Unit): boolean {
  return language === 'go' && GO_LOG_EXIT.test(name) && namesIn(of).some((one) => GO_LOGGER.test(one));
}

/** Whether the handler of these types catches the exception with which Python and Ruby exit. */
export function catchesExit(types: readonly string[], { language }: Unit): boolean {
  return language === 'python'
    ? types.length === 0 || types.some((type) => /^(SystemExit|BaseException)$/.test(type))
    : types.some((type) => /^(SystemExit|Exception)$/.test(type));
}

function isVariable(name: string, scope: Scope | undefined): boolean {
  if (scope === undefined) return false;
  return scope.unit.constants.has(name) || localsIn(scope.fn.body).has(name) || isVariable(name, scope.outer);
}

/** What an imported name stands for: a module such as `process`, or its function, such as `sys.exit`. */
export function importedAs(name: string, isFunction: boolean, unit: Unit): string | undefined {
  const module = (unit.modules.get(name) ?? requiredModule(name, unit))?.replace(/^node:/, '');
  return module !== undefined && isFunction ? `${module}.${name}` : module;
}

/** `const process = require('process')`, `const { exit } = require('process')`, `const { exit } = process` */
function requiredModule(name: string, { top }: Unit): string | undefined {
  let module: string | undefined;
  walk(top, (code: Code) => {
    if (code.is !== 'assign' || code.target.is === 'member' || !namesIn(code.target).includes(name)) return;
    const { target, value } = code;
    if (value.is === 'call' && value.name === 'require') module ??= namesIn(value.args[0]?.value)[0];
    else if (target.is === 'object' && value.is === 'name') module ??= value.name;
  });
  return module;
}
