import { wrongType } from './reply.ts';
import { SortedSet } from './sorted-set.ts';

/** In insertion order. */
export type Hash = Map<string, string>;
type Value = string | SortedSet | Hash;

export interface Kept {
  readonly value: Value;
  /** The last millisecond in which the key exists. */
  endsMs: number;
}

/** The keys of a server. Expired keys are deleted on access. */
export class Keyspace {
  private readonly kept = new Map<string, Kept>();

  constructor(readonly nowMs: () => number) {}

  find(key: string): Kept | undefined {
    const found = this.kept.get(key);
    if (found === undefined || this.nowMs() <= found.endsMs) return found;
    this.kept.delete(key);
    return undefined;
  }

  text(key: string): string | undefined {
    const value = this.find(key)?.value;
    if (value !== undefined && typeof value !== 'string') throw wrongType();
    return value;
  }

  sortedSet(key: string): SortedSet | undefined {
    const value = this.find(key)?.value;
    if (value !== undefined && !(value instanceof SortedSet)) throw wrongType();
    return value;
  }

  hash(key: string): Hash | undefined {
    const value = this.find(key)?.value;
    if (value !== undefined && !(value instanceof Map)) throw wrongType();
    return value;
  }

  /** @param ttlMs if omitted, the key never expires */
  put(key: string, value: Value, ttlMs = Infinity): void {
    this.kept.set(key, { value, endsMs: this.nowMs() + ttlMs });
  }

  delete(key: string): boolean {
    return this.find(key) !== undefined && this.kept.delete(key);
  }

  keys(): string[] {
    return [...this.kept.keys()].filter((key) => this.find(key) !== undefined);
  }

  clear(): void {
    this.kept.clear();
  }
}
