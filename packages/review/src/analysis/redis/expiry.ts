/** The time to live that a command sets, so that a suggested fix can keep it. It never guesses a unit. */

import { isJavaScript, type Language } from '../../syntax/code.ts';
import type { Expiry } from '../values/event.ts';
import { sourceOf } from '../values/source.ts';
import { type Arg, identity, plain, type Value } from '../values/value.ts';
import type { Command } from './command.ts';

type Unit = Expiry['unit'];

const HAS_DURATIONS = /^(go|java|kotlin|csharp)$/;
/** An option's name, or a flag such as 'PX'. */
const MILLISECONDS = /^(px|pexpire|(TimeUnit\.)?Milliseconds)$/i;
const SECONDS = /^(ex|expire|expires_in|(TimeUnit\.)?Seconds)$/i;
const POINT_IN_TIME = /^(TimeUnit\.Unix\w+|[ep]xat)$|expire_?at/i;
const JAVA_UNIT = /(?:^|\.)(MILLIS|SECONDS|MINUTES|HOURS|DAYS)/;

export function expiryOf(command: Command, language: Language): Expiry | undefined {
  const { verb, rest, spelling = '' } = command;
  if (!/^(set|setnx|p?setex|expire|locktake)$/.test(verb) || POINT_IN_TIME.test(spelling)) return undefined;
  // SETEX has its value after the expiry.
  const options = flattened(/setex/.test(verb) ? rest.slice(0, 1) : rest.slice(verb === 'expire' ? 0 : 1));
  const amounts = options.filter(isAmount);
  const isSet = ({ value }: Arg): boolean => value.is !== 'constant' || Boolean(value.value);
  const labels = options.filter(isSet).flatMap(({ name = '', value }) => [name, written(value)]);
  if (labels.some((label) => POINT_IN_TIME.test(label))) return undefined;

  const named = amounts.find(({ name = '' }) => unitNamed(name));
  const [first, second] = named ? [named] : amounts;
  const amount = first && written(first.value);
  if (first === undefined || !amount) return undefined;
  if (isDuration(amount))
    return { amount, unit: 'duration', isPrecise: unitNamed(first.name ?? '') === 'ms' };
  if (second && /java|kotlin/.test(language)) return withJavaUnit(amount, written(second.value));
  const flag = options.map(({ value }) => flagOf(value)).find(Boolean);
  const unit =
    unitNamed(first.name ?? '') ?? flag ?? (second ? undefined : impliedUnit(first, command, language));
  return unit && { amount, unit };
}

const unitNamed = (name: string): Unit | undefined =>
  MILLISECONDS.test(name) ? 'ms' : SECONDS.test(name) ? 's' : undefined;

/** A variable that is called `seconds` is an amount, and no flag. */
function flagOf(value: Value): Unit | undefined {
  const text = value.is === 'constant' ? String(value.value) : written(value);
  return value.is === 'constant' || /^(TimeUnit\.[A-Z][a-z]+|[EP]X)$/.test(text)
    ? unitNamed(text)
    : undefined;
}

/** `5, TimeUnit.MINUTES` */
function withJavaUnit(amount: string, unit: string): Expiry | undefined {
  const [, name] = JAVA_UNIT.exec(unit) ?? [];
  return name
    ? { amount: `Duration.of${name[0]}${name.slice(1).toLowerCase()}(${amount})`, unit: 'duration' }
    : undefined;
}

/** The unit of an amount that does not state one. */
function impliedUnit(
  amount: Arg,
  { verb, spelling = '', rest }: Command,
  language: Language,
): Unit | undefined {
  const isNumber = amount.value.is === 'constant' && amount.value.source === undefined;
  // go-redis takes a duration also for PEXPIRE.
  if (/^p(expire|setex)/i.test(spelling) && !(language === 'go' && spelling === 'PExpire')) return 'ms';
  // Jedis and redigo count in seconds, as the commands do.
  if (/^(expire|setex|EXPIRE|SETEX)$/.test(spelling)) return 's';
  if (HAS_DURATIONS.test(language)) {
    const takesDuration = !/java|kotlin/.test(language) || /^(setIfAbsent|expire)/.test(spelling);
    return takesDuration && !isNumber ? 'duration' : undefined;
  }
  if (verb === 'setex' || verb === 'expire') return 's';
  // Keyv and cache-manager count in milliseconds, and other caches in seconds. SETNX has no expiry but in a wrapper.
  if (isJavaScript(language) || /^set_?nx$/i.test(spelling)) return undefined;
  // redis-py has `set(name, value, ex, px)`.
  return amount.name !== undefined || rest[1]?.value === amount.value ? 's' : undefined;
}

const MAKES_DURATION = /\b(Duration\.of|TimeSpan\b|time\.[A-Z]|timedelta\()/;
/** `toMillis()`, `TotalSeconds`, `Seconds()`, or a division by a unit. */
const MAKES_NUMBER =
  /\.(to|get|total_?)(millis|seconds|minutes|hours|days)|\.(milli)?seconds\(\)|\)\.seconds\b|\//i;

const isDuration = (source: string): boolean => MAKES_DURATION.test(source) && !MAKES_NUMBER.test(source);

const NOT_AN_AMOUNT = /\b(nx|When\.\w+|CommandFlags\.\w+|cb|callback|done)$/i;

function isAmount({ name = '', value }: Arg): boolean {
  if (/^(nx|xx|get|when|unless_exist|exist|mode|type|condition\w*)$/i.test(name)) return false;
  if (value.is === 'constant') return typeof value.value !== 'boolean' && Number(value.value) > 0;
  return value.is !== 'function' && !flagOf(value) && !NOT_AN_AMOUNT.test(written(value));
}

function flattened(args: readonly Arg[]): Arg[] {
  return args.flatMap((arg): Arg[] => {
    const value = plain(arg.value);
    if (value.is === 'object') return flattened(value.entries.map(([name, one]) => ({ name, value: one })));
    if (value.is === 'list') return flattened(value.items.map((one) => ({ value: one })));
    return value.is === 'made' && value.name === 'options' ? flattened(value.args) : [{ ...arg, value }];
  });
}

const VARIABLE = /^\w+(\.\w+)*$/;
/** The analysis makes up these names for values. */
const INTERNAL_NAME = /^(value|result|item|itself|promise|script)$/;

/** Source code that has this value, or '' if none is known. */
function written(value: Value): string {
  const source = sourceOf(value);
  if (source !== undefined) return source;
  if (value.is === 'constant') return identity(value);
  if (value.is === 'text' && value.parts.length === 1 && value.parts[0]) return written(value.parts[0]);
  return value.is === 'unknown' && VARIABLE.test(value.name) && !INTERNAL_NAME.test(value.name)
    ? value.name
    : '';
}
