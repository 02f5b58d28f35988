/**
 * The *beacon*: a short-lived key by which a process shows that it is alive while it has been waiting for
 * long. A process without a subscription may be dead, or it may poll or reconnect, and only the beacon tells
 * these apart. `acquire/beacon.ts` writes it, and `inspect/presence.ts` reads it.
 */

/** How often a process writes its beacon, and how long one of its callers has to have waited for that. */
export const BEACON_EVERY_MS = 3_000;
/** How long a beacon lasts. A process has written its first one long before a waiter is this old. */
export const BEACON_TTL_MS = 10_000;

/** The id under which the beacon is stored like a process info. */
export function beaconId(clientId: string): string {
  return `${clientId}:waiting`;
}

/** Whether a process info comes from a version that writes beacons. */
export function promisesBeacon(info: string | undefined): boolean {
  return info?.includes('"beacon":true') === true;
}
