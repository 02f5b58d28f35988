/** A lock's expiry as source code, in each of the forms that the clients take. */
import type { Expiry } from '../analysis/values/event.ts';
import type { Language } from '../syntax/code.ts';
import { code } from './markup.ts';

export interface Ttl {
  /** SET's option, and its argument. */
  readonly option: 'ex' | 'px';
  readonly amount: string;
  readonly ms: string;
  readonly seconds: string;
  /** A value of the language's own type for durations. */
  readonly duration: string;
  /** Empty if the amount is from the reviewed code, or else a sentence with a space before it. */
  readonly caveat: string;
}

/** For code that has no expiry yet. */
export function guessedTtl(language: Language): Ttl {
  const caveat = ' The expiry of 30 s is a guess: make it longer than the longest work.';
  return inAllForms({ amount: '30000', unit: 'ms' }, language, caveat);
}

/** The code's own expiry. One that could not be read becomes a placeholder, never a number of our own. */
export function ttlOf(expiry: Expiry | undefined, language: Language): Ttl {
  if (expiry !== undefined && !expiry.amount.includes('\n')) return inAllForms(expiry, language, '');
  const amount = inLanguage(/python|ruby/.test(language) ? 'ttl_ms' : 'ttlMs', language);
  return inAllForms(
    { amount, unit: 'ms' },
    language,
    ` Replace ${code(amount)} with the code's own expiry, in milliseconds.`,
  );
}

function inAllForms({ amount: given, unit, isPrecise }: Expiry, language: Language, caveat: string): Ttl {
  const amount = inLanguage(given, language);
  const isNumber = /^\d+$/.test(amount);
  const term = /[^\w.$@:]/.test(amount.replace(/\([^()]*\)|->/g, '')) ? `(${amount})` : amount;
  if (unit === 'duration') {
    const ms = durationToMs(term, language);
    // redis-py and Django take a `timedelta` or a number.
    if (language === 'python') {
      const option = isPrecise ? 'px' : 'ex';
      return { option, amount, ms, seconds: `${term}.total_seconds()`, duration: amount, caveat };
    }
    return { option: 'px', amount: ms, ms, seconds: `${ms} / 1000`, duration: amount, caveat };
  }
  const duration = toDuration(amount, unit, language);
  if (unit === 'ms') {
    const seconds = isNumber ? String(Math.ceil(Number(amount) / 1000)) : `${term} / 1000`;
    return { option: 'px', amount, ms: amount, seconds, duration, caveat };
  }
  const ms = isNumber ? String(Number(amount) * 1000) : `${term}${language === 'ruby' ? '.to_i' : ''} * 1000`;
  return { option: 'ex', amount, ms, seconds: amount, duration, caveat };
}

function durationToMs(duration: string, language: Language): string {
  if (language === 'go') return `${duration}.Milliseconds()`;
  if (language === 'python') return `int(${duration}.total_seconds() * 1000)`;
  return language === 'csharp' ? `${duration}.TotalMilliseconds` : `${duration}.toMillis()`;
}

function toDuration(amount: string, unit: 's' | 'ms', language: Language): string {
  const name = unit === 's' ? 'Second' : 'Millisecond';
  if (language === 'go') return `${/^\d+$/.test(amount) ? amount : `time.Duration(${amount})`}*time.${name}`;
  if (language === 'csharp') return `TimeSpan.From${name}s(${amount})`;
  return `Duration.of${unit === 's' ? 'Seconds' : 'Millis'}(${amount})`;
}

/** The analysis writes every language's variables as `name`, and its fields as `self.name`. */
function inLanguage(amount: string, language: Language): string {
  if (language === 'python' || !/^[a-z][\w.]*$/.test(amount)) return amount;
  if (language === 'ruby') return amount.replace(/^self\./, '@');
  if (language === 'go') return amount.replace(/^self\./, '');
  const own = amount.replace(/^self\./, 'this.');
  return language === 'php' ? `$${own.replaceAll('.', '->')}` : own;
}
