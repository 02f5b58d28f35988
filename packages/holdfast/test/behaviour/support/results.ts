/** Random results of `singleFlight`, for property tests. */
import * as fc from 'fast-check';

const PIECES = ['\t', ' ', '\n', '\r', '"', '\\', '{', '}', ']', ',', 'null', '#2', '$&', '\ud800', 'é'];
const text = fc.oneof(
  fc.array(fc.constantFrom(...PIECES), { maxLength: 5 }).map((pieces) => pieces.join('')),
  fc.constantFrom('__proto__', 'constructor', 'toJSON', 'type', 'Buffer', 'data', '0', '10', '9'),
  fc.date({ noInvalidDate: true }).map((date) => date.toISOString()),
);

const zoned = fc
  .tuple(
    fc.bigInt({ min: -(10n ** 21n), max: 10n ** 21n }),
    fc.constantFrom('UTC', 'Europe/Amsterdam', 'Australia/Lord_Howe', '-03:30'),
  )
  .map(([nanoseconds, zone]) => new Temporal.ZonedDateTime(nanoseconds, zone));
const temporal = fc.oneof(
  zoned.chain((at) => {
    const date = at.toPlainDate();
    const parts = [at.toPlainDateTime(), at.toPlainTime(), date.toPlainYearMonth(), date.toPlainMonthDay()];
    return fc.constantFrom<unknown>(at, at.toInstant(), date, ...parts);
  }),
  fc
    .tuple(fc.array(fc.oneof(fc.constant(0), fc.nat(5000)), { maxLength: 10, size: 'max' }), fc.boolean())
    .map(([amounts, isNegative]) => new Temporal.Duration(...amounts.map((n) => (isNegative ? -n : n)))),
);

const leaf = fc.oneof(
  text,
  fc.double(),
  fc.constantFrom(undefined, null, true, -0, Number.NaN, Infinity, -Infinity, new Date(Number.NaN)),
  fc.date(),
  fc.uint8Array(),
  fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  temporal,
);

/** @param wrap may turn an object into another with the same fields */
function results(wrap: (fields: object) => object): fc.Arbitrary<unknown> {
  return fc.letrec((tie) => {
    const entry = fc.tuple(text, tie('value')).filter(([, value]) => value !== undefined);
    return {
      value: fc.oneof(
        { maxDepth: 4 },
        leaf,
        fc.array(tie('value'), { maxLength: 4 }),
        fc.array(entry, { maxLength: 4 }).map((entries) => wrap(Object.fromEntries(entries))),
      ),
    };
  }).value;
}

class Entity {
  get isBanned(): boolean {
    return true;
  }
}

/** A result that comes back as it was. */
export const anyResult = results((fields) => fields);

export const anyResultWithGetters = results((fields) =>
  Object.keys(fields).length % 2 === 1 ? Object.setPrototypeOf(fields, Entity.prototype) : fields,
);

/** A form in which values of Temporal can be compared, and the order of keys counts. */
export function described(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  if (Array.isArray(value)) return Array.from(value, described);
  if (value instanceof Date) return { date: value.getTime() };
  const type = Object.getPrototypeOf(value);
  if (type === Object.prototype) return { fields: Object.entries(value).map(described) };
  const { seconds, milliseconds, microseconds, nanoseconds } = value as Temporal.Duration;
  return { type, text: String(value), seconds, milliseconds, microseconds, nanoseconds };
}
