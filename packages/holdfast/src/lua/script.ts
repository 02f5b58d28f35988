/** Loads node:crypto at its first use, like `util/crypto.ts`. */
const sha1 = (text: string): string =>
  process.getBuiltinModule('node:crypto').createHash('sha1').update(text).digest('hex');

/** The text of a Lua script, and how to send it. */
export class Script {
  /**
   * True for scripts that may be sent only once, since a second try might come too late. Until the server is
   * known to have the script, its text is sent.
   */
  readonly once: true | undefined;
  /**
   * True for scripts that acquire. The first call of each on a connection carries its text, since later calls
   * would overtake one that is sent again after NOSCRIPT.
   */
  readonly acquires: true | undefined;
  private digest: string | undefined;

  constructor(
    readonly body: string,
    { once, acquires }: { readonly once?: true; readonly acquires?: true } = {},
  ) {
    this.once = once;
    this.acquires = acquires;
  }

  /** Computed at first use, because the bundle has a shorter text than the source. */
  get sha(): string {
    this.digest ??= sha1(this.body);
    return this.digest;
  }
}
