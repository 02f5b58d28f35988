/**
 * Recognises streams and iterators among the results of a user's function. They produce their values after
 * the function has returned, when `use` would already have released the lease.
 *
 * The test goes by shape instead of `instanceof`, since polyfills and frameworks bring their own classes, and
 * since the first mention of the global `Response` makes Node load all of `fetch`.
 */
export type StreamKind = 'response' | 'web' | 'node' | 'generator' | 'async generator' | 'async iterable';

/**
 * Returns `undefined` for an ordinary value. Properties are tested with `in`, because some proxies return a
 * function for every property that is read.
 */
export function streamKindOf(value: unknown): StreamKind | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const tag = Symbol.toStringTag in value ? value[Symbol.toStringTag] : undefined;
  if (tag === 'Response') return 'response';
  if (tag === 'ReadableStream') return 'web';
  if (tag === 'Generator') return 'generator';
  if (tag === 'AsyncGenerator') return 'async generator';
  if ('_readableState' in value) return 'node';
  return Symbol.asyncIterator in value ? 'async iterable' : undefined;
}

/** Unlike Node's `isGeneratorFunction`, this also recognises one that is bound or behind a proxy. */
export function isGeneratorFunction(fn: unknown): boolean {
  return Object.prototype.toString.call(fn).endsWith('GeneratorFunction]');
}
