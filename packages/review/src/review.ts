/**
 * From parsed files to verdicts: list the candidates, interpret the code around them, and judge the paths.
 */

import { basename } from 'node:path';
import { CallGraph } from './analysis/interpreter/call-graph.ts';
import { decoratedPaths, tracedDecorators } from './analysis/interpreter/decorators.ts';
import { Interpreter, type Path } from './analysis/interpreter/interpreter.ts';
import { markSpelledCommands } from './analysis/symbols/spelled-commands.ts';
import { type Project, SymbolTable } from './analysis/symbols/symbols.ts';
import { candidatesIn, scriptCandidate, textCandidates } from './candidates/candidates.ts';
import { scriptsIn } from './candidates/scripts.ts';
import { isTestFunction } from './files/context.ts';
import type { Source } from './files/load.ts';
import { withEndlessFlags } from './inventory/flags.ts';
import { indirectCandidates } from './inventory/indirect.ts';
import { withCandidates } from './inventory/inventory.ts';
import { Sites } from './inventory/sites.ts';
import { hasUncheckedCall } from './inventory/unchecked-calls.ts';
import { unreadScripts } from './inventory/unread-scripts.ts';
import { handedOn } from './rules/handed-on.ts';
import { withIgnoredOptions } from './rules/ignored-options.ts';
import { judge, type Verdict } from './rules/judge.ts';
import { judgeUnsentScripts, withCommandsJudgedByText } from './rules/judge-by-text.ts';
import { Reach } from './rules/reach.ts';
import type { Fn } from './syntax/code.ts';

/** `onUnit` is called before each file is analysed. */
export function review(project: Project, sources: readonly Source[], onUnit: () => void): Verdict[] {
  const { units, luaFiles } = project;
  const symbols = new SymbolTable(project);
  markSpelledCommands(units, symbols);
  const candidates = [
    ...units.flatMap((unit) => candidatesIn(unit, symbols)),
    ...[...luaFiles].flatMap(([file, text]) => scriptCandidate(file, text, basename(file))),
  ];
  const callGraph = new CallGraph(units, symbols, candidates);
  const interpreter = new Interpreter(symbols, callGraph);
  const decorators = tracedDecorators(units, interpreter);
  const sites = new Sites(units, symbols);
  const reach = new Reach(
    (fn) => sites.usesOf(fn).map((use) => `${use.fn.unit.path}:${use.line}`),
    handedOn(units),
  );
  const paths: Path[] = [];
  const record = (found: readonly Path[]): void => {
    reach.add(found);
    paths.push(...found.filter(concernsKey));
  };
  for (const unit of units) {
    onUnit();
    const top: Fn = { name: '', parameters: [], body: unit.top, line: 1, unit, decorators: [] };
    for (const fn of [top, ...unit.functions]) {
      // A test beside a lock misuses it on purpose. Only the locks that it takes itself are judged.
      if (
        isTestFunction(fn.name) &&
        !candidates.some((one) => one.file === unit.path && one.function === fn.name)
      )
        continue;
      if (callGraph.isEntryPoint(fn)) record(interpreter.paths(fn));
    }
    record(decoratedPaths(unit, decorators, interpreter));
  }
  const textual = sources.flatMap(({ path, text }) => textCandidates(path, text));
  const missed = textual.filter(
    ({ file, line }) =>
      !candidates.some(
        (one) => one.file === file && (one.script !== undefined || Math.abs(one.line - line) <= 2),
      ),
  );
  const { scriptSites } = interpreter.sender;
  const traced = new Set([...scriptSites.values()].flatMap((at) => [...at.keys()]));
  const all = [
    ...candidates.map((one) =>
      one.call && interpreter.otherStoreCalls.has(one.call) ? { ...one, isOtherStore: true } : one,
    ),
    ...missed,
    ...indirectCandidates(sites, candidates),
    ...unreadScripts(sites, symbols, traced),
  ];
  const judged = judge(
    paths,
    (entry, keys) => interpreter.pathsInOutage(entry, keys),
    (fn, frames) => hasUncheckedCall(units, fn, frames),
    reach,
  ).map((one) => withIgnoredOptions(one, candidates, sources));
  const verdicts = [
    ...withCommandsJudgedByText(judged, interpreter.callsWithoutClient),
    // An interpreter of their own, so that they do not count as sent.
    ...judgeUnsentScripts(
      scriptsIn(units, luaFiles),
      [...scriptSites.keys()],
      new Interpreter(symbols, callGraph),
    ),
  ];
  return [
    ...withEndlessFlags(withCandidates(verdicts, all, scriptSites, sites), sites, symbols),
    ...[...interpreter.oversized].map(oversizedValue),
  ];
}

const concernsKey = ({ events }: Path): boolean =>
  events.some(({ key, what }) => key !== '' || what === 'offline');

function oversizedValue([file, line]: readonly [string, number]): Verdict {
  return {
    status: 'not-understood',
    reason: 'a value is too large to trace, so this file was not fully checked',
    priority: 'high',
    file,
    line,
    function: '',
    key: '{…}',
    kind: 'lock',
    timeout: 'unknown',
    violations: [],
    covers: [],
  };
}
