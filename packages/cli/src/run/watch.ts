/** Supervises a command, and terminates it if its lease is lost or about to expire. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lease, LeaseLostError } from 'holdfast';
import { shortly } from '../say/duration.ts';
import { EXIT } from '../say/exit.ts';
import { visible } from '../say/printable.ts';
import { note } from '../say/report.ts';
import type { Command } from './command.ts';

export interface WatchOptions {
  readonly ttl: number;
  readonly killAfter: number;
  readonly json?: true;
}

/** Resolves with the CLI's exit code once the command has exited or been terminated. */
export async function watched(command: Command, lease: Lease, options: WatchOptions): Promise<number> {
  const over = new AbortController();
  const first = await Promise.race([command.ended, lost(lease), runsOut(lease, options, over.signal)]);
  over.abort();
  // The lease may have been lost just before the command exited.
  const reason = typeof first === 'number' ? lease.lost?.message : first;
  if (reason === undefined) return first as number;
  const ended = typeof first === 'number';
  note(`${reason}; ${ended ? 'the command has already exited' : 'terminating the command'}`, options.json);
  if (!ended) await command.end(options.killAfter);
  return EXIT.lost;
}

function lost({ signal }: Lease): Promise<string> {
  return new Promise((resolve) => {
    const told = () => resolve((signal.reason as LeaseLostError).message);
    if (signal.aborted) told();
    signal.addEventListener('abort', told, { once: true });
  });
}

/** The fraction of the TTL to leave after SIGKILL, since timers fire late on a busy machine. */
const SPARE = 1 / 10;
/** After a process pause, a renewal may be about to succeed, so check again before giving up. */
const SECOND_LOOK_MS = 100;

/**
 * Resolves when the lease has just enough time left to end the command, including `--kill-after`, so that the command ends before somebody
 * else can get the lock. A lease that is renewed always has two thirds of its ttl left. If `--kill-after` is more than half of the ttl, a
 * quarter of the ttl is reserved instead.
 */
async function runsOut(lease: Lease, { ttl, killAfter }: WatchOptions, signal: AbortSignal): Promise<string> {
  const reserveMs = killAfter <= ttl / 2 ? killAfter + ttl * SPARE : ttl / 4;
  for (let isLow = false; ; ) {
    const leftMs = lease.remainingMs() - reserveMs;
    if (leftMs <= 0 && isLow)
      return `${visible(lease.name)}: could not renew the lease, which expires in ${shortly(lease.remainingMs())}`;
    isLow = leftMs <= 0;
    // Rejects once the command has exited, when the race is already settled.
    await sleep(isLow ? Math.min(SECOND_LOOK_MS, ttl / 20) : leftMs, undefined, { signal });
  }
}
