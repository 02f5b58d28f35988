/**
 * The resource that the lock protects: a single value. If it is fenced, it refuses writes with an old fencing
 * token.
 */
export class Register {
  value = '';
  highestToken = 0;
  readonly #fenced: boolean;

  constructor(fenced: boolean) {
    this.#fenced = fenced;
  }

  /** An equal token is accepted, since the same holder may write again. */
  write(value: string, token: number): 'accepted' | 'refused' {
    if (this.#fenced && token < this.highestToken) return 'refused';
    this.highestToken = Math.max(this.highestToken, token);
    this.value = value;
    return 'accepted';
  }

  /** Its state, as the output shows it. */
  shown(): Record<string, string> {
    return {
      ...(this.value !== '' && { resource: `"${this.value}"` }),
      ...(this.highestToken > 0 && { 'highest token seen': String(this.highestToken) }),
    };
  }
}
