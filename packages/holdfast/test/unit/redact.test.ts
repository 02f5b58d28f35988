import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { ConnectionError, Holdfast } from '../../src/index.ts';
import { redact } from '../../src/util/redact.ts';

const SECRET = 'hf1-AAAAAAAAAAAAAAAAAAAAAA';
const printed = (value: unknown) => inspect(value, { depth: null, showHidden: true, getters: true });

class ReplyError extends Error {
  readonly code = 'OOM';
  readonly command = { name: 'evalsha', args: ['plain-secret'] };
}

test('an error without secrets stays the same object', () => {
  const error = Object.assign(new Error('refused', { cause: new Error('why') }), {
    ports: [1],
    at: new Date(),
  });
  expect(redact(error)).toBe(error);
});

test('a copy keeps the class, the stack and the other properties, and leaves the original alone', () => {
  const error = new ReplyError('OOM');
  const copy = redact(error);
  expect(copy).toBeInstanceOf(ReplyError);
  expect({ ...copy }).toEqual({ code: 'OOM', command: { name: 'evalsha', args: [] } });
  expect([Error.isError(copy), copy.message, copy.stack]).toEqual([true, 'OOM', error.stack]);
  expect(error.command.args).toEqual(['plain-secret']);
});

test('finds secrets in causes, lists, hidden properties and cycles', () => {
  const inner = new ReplyError(`command was: ["eval","${SECRET}"]`);
  const error = new AggregateError([inner, inner], 'all failed', { cause: inner });
  Object.defineProperty(inner, Symbol('hidden'), { value: { error, text: SECRET } });
  expect(printed(redact(error))).not.toMatch(/hf1-|plain-secret/);
  expect(redact(error).errors).toEqual([expect.any(ReplyError), expect.any(ReplyError)]);
});

test("Holdfast's errors hide secrets in a cause that is no Error of this realm", () => {
  for (const cause of [SECRET, { message: 'OOM', command: { args: [SECRET] } }])
    expect(printed(new ConnectionError('failed', undefined, cause))).not.toContain(SECRET);
});

test('an error about an argument does not repeat a holderId', async () => {
  await using holdfast = Holdfast.inMemory();
  await using lease = await holdfast.lock('a').acquire();
  const error = await holdfast
    .lock('b')
    .acquire({ waitMs: lease.holderId as never })
    .catch((error: unknown) => error);
  expect(error).toBeInstanceOf(TypeError);
  expect(printed(error)).not.toContain('hf1-');
});
