/** Pipelines and transactions. */
import type { Language } from '../../syntax/code.ts';
import type { State } from '../values/scope.ts';
import { type Arg, identity, truth, type Value } from '../values/value.ts';

const ATOMIC = /^(multi|transaction|txpipeline|txpipelined|createtransaction|multiexec)$/;
const PIPELINED = /^(pipeline|pipelined|createbatch|executepipelined|batch)$/;

export interface CommandGroup {
  readonly atomic: boolean;
}

export function groupOf(
  name: string,
  of: Value | undefined,
  args: readonly Arg[],
  language: Language,
): CommandGroup | undefined {
  const lowerName = name.replace(/Async$/, '').toLowerCase();
  if (of === undefined) return undefined;
  // `db.transaction(…)` is a database transaction.
  if (lowerName === 'transaction' && !/redis|client|valkey|conn|\br\b/i.test(identity(of))) return undefined;
  if (ATOMIC.test(lowerName)) return { atomic: true };
  if (!PIPELINED.test(lowerName)) return undefined;
  const transaction = args.find((one) => one.name === 'transaction')?.value ?? args[0]?.value;
  // redis-py pipelines are transactional by default.
  return { atomic: language === 'python' && (transaction === undefined || truth(transaction) !== false) };
}

export function isEnd(name: string, of: Value | undefined, state: State): boolean {
  if (state.group === undefined || of === undefined) return false;
  return (
    /^(exec|execute|execasync|executeasync|commit|sync|syncandreturnall)$/i.test(name) &&
    !/script/i.test(identity(of))
  );
}
