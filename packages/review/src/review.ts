/** From parsed files to findings. */

import { Interpreter } from './analysis/interpreter.ts';
import { SymbolTable } from './analysis/symbols.ts';
import { type Judgement, judge } from './judge/judge.ts';
import type { EntryPoint } from './judge/lock.ts';
import type { Fn, Unit } from './syntax/code.ts';

export function review(units: readonly Unit[]): Judgement {
  const symbols = new SymbolTable(units);
  const interpreter = new Interpreter(symbols);
  const entryPoints: EntryPoint[] = [];
  for (const unit of units) {
    const top: Fn = { name: '', parameters: [], body: unit.top, line: 1, unit, decorators: [] };
    for (const fn of [top, ...unit.functions])
      if (symbols.isEntryPoint(fn)) entryPoints.push({ fn, paths: interpreter.paths(fn) });
  }
  return judge(entryPoints);
}
