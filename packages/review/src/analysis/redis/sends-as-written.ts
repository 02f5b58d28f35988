/** Whether a call that spells out a command, but does not lead to a client, seems to send it as it is. */
import type { Call, Code, Fn } from '../../syntax/code.ts';
import { verbOf } from '../../syntax/verbs.ts';
import { namesIn, walk } from '../../syntax/walk.ts';
import { words } from '../../vocabulary.ts';

/** These match the output of `words`. */
const BUILDS = /^(new|create|build|make|add|append|push|format|encode)\b|\b(list|array|builder)\b/;
const REPORTS = /\b(trace[rd]?|track|record|audit|span|metrics?)\b/;
const EXPIRY = /^[ep]x(at)?$/i;

export function sendsAsWritten(call: Call, fn: Fn): boolean {
  if (call.makes || BUILDS.test(words(call.name)) || REPORTS.test(words(call.name, ...namesIn(call.of))))
    return false;
  if (!/^set(nx)?$/.test(verbOf(call.spells?.name ?? '') ?? '')) return true;
  const hasExpiry = (codes: readonly Code[]): boolean =>
    codes.flatMap(namesIn).some((name) => EXPIRY.test(name));
  const mayAddExpiry = !hasExpiry(call.spells?.operands ?? []) && hasExpiry([fn.body]);
  return !mayAddExpiry && !isDiscarded(call, fn);
}

/** The reply to an acquire matters. Ruby and Kotlin return the last expression of a block. */
function isDiscarded(call: Call, { body, unit }: Fn): boolean {
  if (call.args.some(({ value }) => value.is === 'function')) return false;
  const end = /^(ruby|kotlin)$/.test(unit.language) ? -1 : undefined;
  let isStatement = false;
  walk(body, (code) => {
    isStatement ||= code.is === 'block' && code.items.slice(0, end).includes(call);
  });
  return isStatement;
}
