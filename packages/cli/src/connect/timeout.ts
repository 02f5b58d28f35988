/** The connect timeout, and the timeout of each command. */
export const TIMEOUT_MS = 5_000;

/** How long one Sentinel or Cluster node may take to name the primaries, before the next one is asked. */
export const DISCOVERY_MS = 1_500;

/** Leaves time to get past all but one of the hosts of an address. */
export function connectTimeoutMs(hosts: readonly unknown[]): number {
  return TIMEOUT_MS + Math.max(0, hosts.length - 1) * DISCOVERY_MS;
}

export async function withTimeout<T>(ms: number, work: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no reply within ${ms / 1_000} s`)), ms);
  });
  try {
    return await Promise.race([work, timeout]);
  } finally {
    clearTimeout(timer);
  }
}
