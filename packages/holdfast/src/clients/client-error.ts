/** What the adapters use to reject a client that Holdfast cannot work with. */

/** An error about the client that the user passed. Its message says what to pass instead. */
export function clientError(message: string): TypeError & { code: string } {
  return Object.assign(new TypeError(message), { code: 'ERR_HOLDFAST_CLIENT' });
}

/**
 * Returns the client's own key prefix as a string, since clients also accept a Buffer.
 * @throws TypeError if the prefix breaks the hash tags of Holdfast's keys
 */
export function checkedPrefix(prefix: unknown): string {
  const text = prefix === undefined || prefix === null ? '' : String(prefix);
  // Only the first '{…}' of a key is its hash tag. If the prefix opens a tag and does not close it, or closes
  // it empty, then the tag by which Holdfast keeps all keys of a lock in one slot has no effect.
  const open = text.indexOf('{');
  if (open >= 0 && text.indexOf('}', open) <= open + 1) {
    throw clientError(
      `client: its keyPrefix ${JSON.stringify(text)} has an unclosed or empty hash tag, so a lock's keys cannot share a cluster slot; pass a client with another keyPrefix`,
    );
  }
  return text;
}
