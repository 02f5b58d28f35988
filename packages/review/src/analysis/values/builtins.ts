/** Standard library functions that matter to a lock: random values, clocks, strings and conversions. */
import type { Language } from '../../syntax/code.ts';
import { COLLECTION } from './collection.ts';
import { withAmount } from './expiry-amount.ts';
import {
  type Arg,
  collectionOf,
  contains,
  converted,
  identity,
  isExternalObject,
  lengthOf,
  NULL,
  plain,
  text,
  unknown,
  type Value,
} from './value.ts';

const RANDOM =
  /uuid|guid|ulid|ksuid|nanoid|cuid|random|uniqid|objectid|securerandom|token_(hex|urlsafe|bytes)|getrandbits|\brand(int)?\b|mt_rand|nextint|nextlong|nextbytes|\bxid\b/i;
const TIME =
  /^(Date\.now|time\.time|time\.time_ns|time|microtime|hrtime|now|Now|utcnow|currentTimeMillis|nanoTime|getTimeInMillis|(Get)?UtcNow|GetLocalNow|DateTime\.(Utc)?Now|DateTimeOffset\.(Utc)?Now|clock_gettime|timestamp|Time\.current|current_timestamp)$/;
const CONVERSIONS = new Set(
  `tostring string str valueof parseint parsefloat number int integer long float double parselong parse decode encode trim strip chomp to_s to_i to_f
   to_str itoa atoi formatint parsefloat64 sprint bytes getbytes gettime getepochsecond toepochmilli epochmilli tomillis unix unixnano unixmilli
   tounixtimemilliseconds tounixtimeseconds timestamp getticks floor ceil round intval strval floatval tonumber tryparse toint64 toint32 todouble
   parseint64 convert abs max min result val int64 uint64 bool text get join block wait getawaiter getresult configureawait value getvalue first
   unwrap orelse ofnullable of freeze dup clone add plus plusseconds plusmillis addseconds addmilliseconds sub minus truncate
   json loads dumps json_decode json_encode stringify unserialize serialize split explode substring slice tolower toupper lower upper strtolower
   strtoupper trimindent trimmargin strip_heredoc squish toarray tolist collect getordefault bind float64 ipairs pairs resolve boolean booleanvalue intvalue longvalue toint tolong dedent rediskey redisvalue just fromresult all unpack`.split(
    /\s+/,
  ),
);
/** Calls that never count as protected work. */
const LOGGING =
  /^(log|logger|console|print|println|printf|puts|echo|warn|warning|info|debug|error|trace|fatal|notice|sleep|exit|len|count|isinstance|append|push|super|require|include|panic|errorf|printstacktrace|error_log|capture_?exception)$/i;
const LOGGER =
  /(^|\.|\{|\()(_?log(ger|rus)?|console|logging|slog|fmt|out|err|metrics?|stats|statsd|rails\.logger)\b/i;

export const isLogger = (of: Value | undefined): boolean => of !== undefined && LOGGER.test(identity(of));

export function isLogging(name: string, of: Value | undefined): boolean {
  return LOGGING.test(name) || isLogger(of);
}

/** Ruby's `raise` is a method, and Flask and Laravel end a request with an exception. */
export function alwaysThrows(name: string, language: Language): boolean {
  return language === 'ruby'
    ? /^(raise|fail)$/.test(name)
    : name === 'abort' && /^(python|php)$/.test(language);
}

const isObject = (value: Value): boolean =>
  value.is === 'object' || value.is === 'instance' || isExternalObject(value);

const qualified = (name: string, of: Value | undefined): string =>
  of?.is === 'unknown' ? `${of.name}.${name}` : name;

/** What a call of the standard library returns, or `undefined` if the call is not recognised. */
export function builtinResult(name: string, of: Value | undefined, args: readonly Arg[]): Value | undefined {
  const values = args.map(({ value }) => value);
  const whole = qualified(name, of);
  const length = lengthOf(name, of ?? values[0] ?? NULL);
  if (length !== undefined) return length;
  if (/^Object\.(keys|values)$/.test(whole) && values[0]?.is === 'unknown' && values[0].membersOf)
    return values[0];
  if (of?.is === 'random') return of;
  if (of?.is === 'made' && COLLECTION.test(of.name))
    return unknown(`${name}(${values.map(identity).join()})`);
  if (name === 'negate') return unknown(`-${identity(values[0] ?? NULL)}`);
  if (/^(Date|moment|dayjs)$/.test(name)) return values[0] ?? { is: 'clock' };
  const collection = newCollection(name, of, args);
  if (collection !== undefined) return collection;
  if (of?.is === 'list' && name === 'get')
    return of.items.at(values[0]?.is === 'constant' ? Number(values[0].value) : -1);
  if (/^(de)?serialize$/.test(name)) return values[0];
  if (of?.is === 'unknown' && of.name === 'context') return unknown('ctx');
  return unpackedArgument(whole, values) ?? scalarResult(name, of, values);
}

/** The ways in which a script gives names to its arguments: `cjson.decode(ARGV[1])` and `unpack(ARGV)`. */
function unpackedArgument(name: string, [value = NULL, from]: readonly Value[]): Value | undefined {
  if (from !== undefined) return undefined;
  if (name === 'cjson.decode') return contains(value, 'clock') ? value : undefined;
  // KEYS and ARGV have a null in front, since Lua counts from 1.
  const isTable = /^(table\.)?unpack$/.test(name) && value.is === 'list' && value.items[0] === NULL;
  return isTable ? { is: 'list', items: value.items.slice(1) } : undefined;
}

const LIST_FACTORY = /^(asList|singletonList|singleton|listOf|arrayOf|mutableListOf|newArrayList|ArrayList)$/;

/** `listOf(a, b)`, `List.of(a, b)` or `dict(a=1)` */
function newCollection(name: string, of: Value | undefined, args: readonly Arg[]): Value | undefined {
  if (LIST_FACTORY.test(name) || /List\.of$/.test(qualified(name, of)))
    return { is: 'list', items: args.map(({ value }) => value) };
  if (name === 'dict') return { is: 'object', entries: args.map((arg) => [arg.name ?? '...', arg.value]) };
  return undefined;
}

/** A random value, a time, a formatted string, or a conversion of another value. */
function scalarResult(name: string, of: Value | undefined, values: readonly Value[]): Value | undefined {
  if (RANDOM.test(qualified(name, of)) && !values.some((one) => one.is === 'function'))
    return { is: 'random' };
  // `time.Since(start)` in Go
  if (name === 'Since' && collectionOf(values[0])) return { is: 'text', parts: [{ is: 'clock' }, ...values] };
  const time = timeOf(name, of, values);
  if (time !== undefined) return time;
  // `queue.add('job', { … })` is not arithmetic.
  if (/^add$/i.test(name) && !(of && contains(of, 'clock')) && values.some(isObject)) return undefined;
  const formatted = format(name, of, values);
  if (formatted !== undefined) return formatted;
  const lowerName = name.replace(/Async$/, '').toLowerCase();
  if (!CONVERSIONS.has(lowerName)) return derived(name, of, values);
  const operand = operandOf(of, values);
  return operand && converted(operand);
}

const DURATION_FACTORY = /^(of|from)(nanos|millis|milliseconds|seconds|minutes|hours|days)$/i;

/** A reading of a clock, or a duration. */
function timeOf(name: string, of: Value | undefined, values: readonly Value[]): Value | undefined {
  const whole = qualified(name, of);
  if (/monotonic|perf_counter|performance/.test(whole)) return unknown('a time');
  if (TIME.test(name) || TIME.test(whole))
    if (values.length === 0 || /time|now/i.test(name)) return clockUnless(of);
  if (whole === 'time.Duration' && values[0]?.is === 'constant') return values[0];
  if (DURATION_FACTORY.test(name))
    return values[0]?.is === 'constant' ? values[0] : unknown(`${whole}(${identity(values[0] ?? NULL)})`);
  return undefined;
}

const TAINTS = ['random', 'clock', 'server clock'] as const;

const ENCODES_ITS_ARGUMENT = /hash|md5|sha|hex|base64|encode|format|str|token|time|date|marshal/i;

/** What is computed from a random value or a time is one too. */
function derived(name: string, of: Value | undefined, values: readonly Value[]): Value | undefined {
  // Other calls that receive a token or a time may be the protected work.
  const inputs =
    ENCODES_ITS_ARGUMENT.test(qualified(name, of)) ||
    (of === undefined && values.length === 1 && values[0]?.is === 'clock')
      ? values
      : [];
  const tainted = [...(of && !isObject(of) ? [of] : []), ...inputs].find((one) =>
    TAINTS.some((is) => contains(one, is)),
  );
  if (tainted !== undefined && (of === undefined || tainted === of || of.is === 'unknown'))
    return TAINTS.filter((is) => contains(tainted, is)).map((is) => ({ is }))[0];
  return undefined;
}

const clockUnless = (of: Value | undefined): Value => (of?.is === 'server clock' ? of : { is: 'clock' });

const CLASS_OR_STANDARD_MODULE = /(^|\.)[A-Z]\w*$|^(strconv|strings|json|math|fmt|redis)$/;

/** What a conversion applies to, the receiver or the first argument: `String.valueOf(x)`, `x.toString()`. */
function operandOf(of: Value | undefined, values: readonly Value[]): Value | undefined {
  const given = values.find((one) => plain(one).is !== 'constant') ?? values[0];
  if (of === undefined) return given;
  if (of.is === 'unknown')
    return given !== undefined && CLASS_OR_STANDARD_MODULE.test(of.name) ? given : withAmount(of, undefined);
  return of;
}

function format(name: string, of: Value | undefined, values: readonly Value[]): Value | undefined {
  const lowerName = name.toLowerCase();
  if (/^(sprintf|format|formatted|vsprintf)$/.test(lowerName)) {
    const own = of?.is === 'constant' && typeof of.value === 'string' ? of : undefined;
    const [pattern, ...rest] = own ? [own, ...values] : values;
    if (lowerName === 'format' && of?.is === 'text') return of;
    if (pattern?.is !== 'constant' || typeof pattern.value !== 'string') return undefined;
    return filled(pattern.value, rest);
  }
  if (/^(join|implode)$/.test(lowerName)) {
    const lists = [...(of ? [of] : []), ...values];
    const list = lists.find((one) => one.is === 'list');
    if (list?.is !== 'list') return undefined;
    const between = lists.find((one) => one.is === 'constant') ?? text(',');
    return { is: 'text', parts: list.items.flatMap((one, i) => (i === 0 ? [one] : [between, one])) };
  }
  if (lowerName === 'concat' && of?.is === 'list') return { is: 'list', items: [...of.items, ...values] };
  if (lowerName === 'concat' && of !== undefined) return { is: 'text', parts: [of, ...values] };
  return undefined;
}

const PLACEHOLDER = /(%[-0-9.]*[a-zA-Z]|\{\w*(?::[^}]*)?\})/;

/** Interpolates a format string: `lock:%s`, `lock:{}`, `lock:{0}`. */
export function filled(pattern: string, values: readonly Value[]): Value {
  const rest = values.flatMap((one) => (one.is === 'list' ? one.items : [one]));
  const parts = pattern.split(PLACEHOLDER);
  return {
    is: 'text',
    parts: parts.map((part, i) =>
      i % 2 === 0 ? text(part) : (rest.shift() ?? unknown(part.replace(/[{}%]/g, ''))),
    ),
  };
}

const EQUALS =
  /^(equals|equalsignorecase|eql\?|hash_equals|compare_digest|timingsafeequal|sequenceequal|equal|contentequals|isequal|deepequal|secure_compare)$/;

/** The operands of `x.equals(y)` or `hash_equals(x, y)`. */
export function compared(
  name: string,
  of: Value | undefined,
  args: readonly Arg[],
): readonly [Value, Value] | undefined {
  const values = args.map(({ value }) => value);
  const lowerName = name.toLowerCase();
  if (!EQUALS.test(lowerName)) return undefined;
  const [first, second] = values.length >= 2 ? values : [of, values[0]];
  return first && second ? [first, second] : undefined;
}

const IS_PRESENT =
  /^(ispresent|hasvalue|isset|present\?|istrue|any\?|boolval|isnotblank|isnotempty|nonnull|hastext|isnotnull|isnotfalse)$/;
const IS_ABSENT =
  /^(isempty|isnull|is_null|nil\?|blank\?|empty\?|empty|isnullorempty|isnullorwhitespace|isfalse|isblank|iszero|isnil|not|isnottrue|zero\?)$/;

/** `x.isPresent()`, `is_null(x)`: null checks. */
export function presence(
  name: string,
  of: Value | undefined,
  args: readonly Arg[],
): { readonly of: Value; readonly when: boolean } | undefined {
  const lowerName = name.toLowerCase();
  const value = args[0]?.value ?? of ?? NULL;
  if (IS_PRESENT.test(lowerName)) return { of: value, when: true };
  if (IS_ABSENT.test(lowerName)) return { of: value, when: false };
  return undefined;
}
