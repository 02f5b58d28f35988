/** Loads node:crypto at its first use, like `util/crypto.ts`. */
const sha1 = (text: string): string =>
  process.getBuiltinModule('node:crypto').createHash('sha1').update(text).digest('hex');

/**
 * The text of a Lua script, and how to send it. The generated modules in this folder create one for each
 * script, and set its flags from the `Sent:` line in the header of the `.lua` file.
 *
 * A script is normally sent as its SHA-1 digest (EVALSHA). A server that has not cached the script replies
 * NOSCRIPT, and the call has to be sent again. The two flags mark scripts for which that retry does harm.
 */
export class Script {
  /**
   * True for scripts that have to work the first time, since a retry might come too late. For example, a
   * program may disconnect right after it has sent a release. `store/redis/script-runner.ts` sends the text
   * of such a script until the server is known to have it.
   */
  readonly once: true | undefined;
  /**
   * True for scripts that acquire. `store/redis/batcher.ts` sends the text with the first call on a
   * connection, since later acquires would overtake one that is sent again after NOSCRIPT.
   */
  readonly acquires: true | undefined;
  /** Set when `sha` is first read. */
  private digest: string | undefined;

  constructor(
    readonly body: string,
    { once, acquires }: Partial<Pick<Script, 'once' | 'acquires'>> = {},
  ) {
    this.once = once;
    this.acquires = acquires;
  }

  /** The digest for EVALSHA. The generator cannot supply it, because the build shortens the script's text. */
  get sha(): string {
    this.digest ??= sha1(this.body);
    return this.digest;
  }
}
