/**
 * A Cluster client that reads from replicas (node-redis, GLIDE) marks its connections READONLY. After a
 * planned failover, the demoted primary then runs a script instead of redirecting it, and refuses its first
 * write. Without a MOVED reply, the client keeps sending scripts there.
 *
 * Read-only scripts are not refused, so they go to the old primary until the client's first write. GLIDE's
 * first call after a failover can take over a second, and its waiters usually poll for under 5 s.
 */
import { classify } from '../failure/classify.ts';
import type { Client, Command } from './client.ts';

/** Shorter than GLIDE's default `requestTimeout`, so that the attempt after it finds the new primary. */
const SLOW_MS = 200;

/**
 * A plain write, which a demoted primary does redirect. The primary refuses it, since it has no number: that
 * changes nothing, but counts as an error in its statistics.
 */
export function redirectedWrite(key: string): Command {
  return { name: 'PEXPIRE', keys: [key], tail: ['holdfast-redirect'] };
}

/** If a Cluster node has replied READONLY, makes the client find the new primary for the next attempt. */
export function followNewPrimary(client: Client, error: unknown, key: string | undefined): void {
  if (!client.cluster || key === undefined || classify(error).word !== 'READONLY') return;
  client.send(redirectedWrite(key)).catch(() => {});
}

/**
 * For GLIDE, which hides the READONLY reply: it retries on the same node for seconds, because it limits how
 * often it refreshes its slots. So a slow command is the only sign. One check is in flight at a time.
 */
export function followingNewPrimary(send: Client['send']): Client['send'] {
  let isChecking = false;
  async function check(key: string): Promise<void> {
    if (isChecking) return;
    isChecking = true;
    await send(redirectedWrite(key)).catch(() => {});
    isChecking = false;
  }
  return async (command) => {
    const [key] = command.keys;
    if (key === undefined) return await send(command);
    const slow = setTimeout(check, SLOW_MS, key).unref();
    try {
      return await send(command);
    } catch (error) {
      if (classify(error).kind === 'unreachable') void check(key);
      throw error;
    } finally {
      clearTimeout(slow);
    }
  };
}
