/** Computes hash slots (Redis Cluster specification, "Key distribution model"). */

/** CRC-16/XMODEM, as in Redis Cluster. */
export function crc16(bytes: Uint8Array): number {
  let crc = 0;
  for (const byte of bytes) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++)
      crc = crc & 0x8000 ? ((crc << 1) ^ 0x1021) & 0xffff : (crc << 1) & 0xffff;
  }
  return crc;
}

/** The part of a key between its first `{` and the next `}`, unless it is empty. */
export function hashTag(key: string): string | undefined {
  const open = key.indexOf('{');
  const close = key.indexOf('}', open + 1);
  return open >= 0 && close > open + 1 ? key.slice(open + 1, close) : undefined;
}

export function keySlot(key: string): number {
  return crc16(Buffer.from(hashTag(key) ?? key)) % 16384;
}

const tags = new Map<number, string>();
let tried = 0;

/**
 * A short number that has this slot, as a hash tag for keys that must be there. Finding one takes up to about
 * 10 ms, and is done once for each slot.
 */
export function tagOfSlot(slot: number): string {
  for (let tag = tags.get(slot); ; tag = tags.get(slot)) {
    if (tag !== undefined) return tag;
    const next = String(tried++);
    const at = crc16(Buffer.from(next)) % 16384;
    if (!tags.has(at)) tags.set(at, next);
  }
}
