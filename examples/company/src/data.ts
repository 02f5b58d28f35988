/* The fenced data store: tracks the highest token per resource and rejects stale writes. */

export class Data {
  private readonly newest = new Map<string, number>();

  /** Returns false if the token is stale. */
  write(what: string, token: number): boolean {
    const newest = this.newest.get(what) ?? 0;
    if (token < newest) return false;
    this.newest.set(what, token);
    return true;
  }
}
