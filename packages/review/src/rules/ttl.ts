/** A lock's expiry as source code, in each of the forms that the clients take. */
import type { Expiry } from '../analysis/values/event.ts';
import type { Language } from '../syntax/code.ts';
import type { Timeout } from '../timeout.ts';

export interface Ttl {
  /** SET's option, and its argument. */
  readonly option: 'ex' | 'px';
  readonly amount: string;
  readonly ms: string;
  readonly seconds: string;
  /** A value of the language's own type for durations. */
  readonly duration: string;
  /** The number is not from the reviewed code. */
  readonly isGuess?: boolean;
}

/** For a lock that has no expiry yet. */
const DEFAULT: Expiry = { amount: '30000', unit: 'ms' };
const UNREAD: Expiry = { amount: '', unit: 's' };
/**
 * Names, numbers, calls and arithmetic. A quotient is left out, since the call that rounded it is not known.
 */
const EXPRESSION = /^\w[\w.=*+() -]*$/;
/** The analysis makes up such names for values, so they are not source code. */
const INTERNAL_NAME = /\w \w|^(clock|random|value)$/;

/** An expiry that could not be read becomes the placeholder `ttl`, never a number of our own. */
export function ttlOf(expiry: Expiry | undefined, timeout: Timeout, language: Language): Ttl {
  const chosen = (timeout === 'no' ? undefined : expiry) ?? (timeout === 'yes' ? UNREAD : DEFAULT);
  return { ...inAllForms(chosen, language), isGuess: chosen === DEFAULT };
}

function inAllForms({ amount: given, unit }: Expiry, language: Language): Ttl {
  const amount = inLanguage(EXPRESSION.test(given) && !INTERNAL_NAME.test(given) ? given : 'ttl', language);
  const isNumber = /^\d+$/.test(amount);
  const term = /[ *+-]/.test(amount.replace(/\(.*\)/, '')) ? `(${amount})` : amount;
  if (unit === 'duration') {
    const ms = durationToMs(term, language);
    return { option: 'px', amount: ms, ms, seconds: `${ms} / 1000`, duration: amount };
  }
  const duration = toDuration(amount, unit, language);
  if (unit === 'ms')
    return {
      option: 'px',
      amount,
      ms: amount,
      seconds: isNumber ? String(Math.ceil(Number(amount) / 1000)) : `${term} / 1000`,
      duration,
    };
  const ms = isNumber
    ? String(Number(amount) * 1000)
    : amount.includes('timedelta')
      ? `int(${term}.total_seconds() * 1000)`
      : `${term}${language === 'ruby' ? '.to_i' : ''} * 1000`;
  return { option: 'ex', amount, ms, seconds: amount, duration };
}

function durationToMs(duration: string, language: Language): string {
  if (language === 'go') return `${duration}.Milliseconds()`;
  return language === 'csharp' ? `${duration}.TotalMilliseconds` : `${duration}.toMillis()`;
}

function toDuration(amount: string, unit: 's' | 'ms', language: Language): string {
  const name = unit === 's' ? 'Second' : 'Millisecond';
  if (language === 'go') return `${/^\d+$/.test(amount) ? amount : `time.Duration(${amount})`}*time.${name}`;
  if (language === 'csharp') return `TimeSpan.From${name}s(${amount})`;
  return `Duration.of${unit === 's' ? 'Seconds' : 'Millis'}(${amount})`;
}

const VARIABLE_NAME = /(?<![\w.])[a-z]\w*\b(?!\()/g;
const MEMBER_DOT = /(?<=[a-z])\./g;

/** The analysis writes every language's fields as `self.name`. */
function inLanguage(amount: string, language: Language): string {
  if (language === 'python') return amount;
  if (language === 'ruby') return amount.replaceAll('self.', '@').replaceAll('()', '');
  if (language === 'go') return amount.replaceAll('self.', '');
  const own = amount.replaceAll('self.', 'this.');
  return language === 'php' ? own.replace(VARIABLE_NAME, '$$$&').replace(MEMBER_DOT, '->') : own;
}
