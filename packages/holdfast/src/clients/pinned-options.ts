/**
 * Client libraries duplicate a client from its options, which can change while the client stays where it is.
 * The user may reuse them for a second client, and node-redis even writes into them. A duplicate would then go
 * to another server, or log in with another server's password.
 */

/**
 * Returns a getter for a client's options, pinned to the address that they have now. It follows changes that
 * keep this address, such as a rotated password. While the options name another address, it returns the last
 * copy that had this one.
 * @param copy returns a copy of the client's current options that later changes do not affect
 * @param addressOf returns a text that is equal for options that lead to the same server
 */
export function pinOptions<Options>(
  copy: () => Options,
  addressOf: (options: Options) => string,
): () => Options {
  let pinned = copy();
  const address = addressOf(pinned);
  return () => {
    const current = copy();
    if (addressOf(current) === address) pinned = current;
    return pinned;
  };
}
