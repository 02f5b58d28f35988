/**
 * Turns the result of `singleFlight` into the payload that is stored, and back. A payload is `t` and text, or `b` and base64. A codec's own
 * error is not passed on, since it may quote the result.
 */
import { isUint8Array } from 'node:util/types';
import { argumentError, ResultError, type Subject } from '../errors.ts';

const MAX_RESULT_BYTES = 1024 * 1024;

/** Serializes the result of `singleFlight`. `decode` gets the type that `encode` returned: a string, or bytes as a `Buffer`. */
export interface Codec<T, Encoded extends string | Uint8Array = string | Uint8Array> {
  encode(value: T): Encoded | PromiseLike<Encoded>;
  decode(encoded: Encoded extends string ? string : Buffer): T | PromiseLike<T>;
}

const JSON_CODEC: Codec<unknown> = {
  encode: (value) => (value === undefined ? '' : JSON.stringify(value)),
  decode: (text: string) => (text === '' ? undefined : JSON.parse(text)),
};

export function checkCodec(codec: Codec<unknown> = JSON_CODEC): Codec<unknown> {
  if (typeof codec?.encode !== 'function' || typeof codec.decode !== 'function')
    throw argumentError('codec: expected an object with the functions encode(value) and decode(encoded)');
  return codec;
}

export async function encode(subject: Subject, codec: Codec<unknown>, value: unknown): Promise<string> {
  const failure = (why: string) =>
    new ResultError(
      subject,
      codec === JSON_CODEC
        ? 'the result cannot be encoded as JSON (a cycle, a BigInt or a function?); return plain data, or pass a codec'
        : `the result cannot be encoded: codec.encode ${why}`,
    );
  let encoded: unknown;
  try {
    encoded = await codec.encode(value);
  } catch (error) {
    throw failure(`threw ${kindOf(error)}`);
  }
  if (!isUint8Array(encoded) && !(typeof encoded === 'string' && encoded.isWellFormed()))
    throw failure('has to return a well-formed string or a Uint8Array');
  const bytes = Buffer.byteLength(encoded);
  if (bytes > MAX_RESULT_BYTES)
    throw new ResultError(
      subject,
      `the result is too large (${bytes} bytes, limit ${MAX_RESULT_BYTES}); store it elsewhere and return its key`,
    );
  return typeof encoded === 'string' ? `t${encoded}` : `b${Buffer.from(encoded).toString('base64')}`;
}

export async function decode(subject: Subject, codec: Codec<unknown>, payload: string): Promise<unknown> {
  try {
    return await codec.decode(
      payload.startsWith('b') ? Buffer.from(payload.slice(1), 'base64') : payload.slice(1),
    );
  } catch (error) {
    throw new ResultError(
      subject,
      `the result cannot be decoded (${kindOf(error)}); use the same codec for this name in every process`,
    );
  }
}

function kindOf(error: unknown): string {
  const { name = 'Error', code } = Object(error) as NodeJS.ErrnoException;
  return code === undefined ? name : `${name} ${code}`;
}
