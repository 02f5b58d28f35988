/** Reads Linux's /proc. Unlike kill(2), it can tell a zombie from a running process, and list a session. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

export interface ProcessStatus {
  readonly pid: number;
  readonly group: number;
  readonly session: number;
  /** It has exited, but has not been reaped. In a container without an init process, it never will be. */
  readonly isZombie: boolean;
}

/** The visible processes of a session: none on a system without /proc. */
export function processesOf(session: number): ProcessStatus[] {
  const seen = new Set<number>();
  const found: ProcessStatus[] = [];
  // A process may fork and exit after it was listed, so list again before concluding that none is running.
  for (let pids = listPids(); pids.length > 0; pids = listPids().filter((pid) => !seen.has(pid))) {
    for (const pid of pids) {
      seen.add(pid);
      const status = statusOf(pid);
      if (status?.session === session) found.push(status);
    }
    if (found.some(({ isZombie }) => !isZombie)) break;
  }
  return found;
}

export function statusOf(pid: number): ProcessStatus | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // See proc(5). The name before these fields may contain spaces and parentheses.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const { 0: state, 2: group, 3: session, 17: threads } = fields;
    // The state is that of the main thread, which may exit before the others.
    const isZombie = state === 'Z' && Number(threads) <= 1;
    return { pid, group: Number(group), session: Number(session), isZombie };
  } catch {
    return undefined;
  }
}

function listPids(): number[] {
  try {
    // The /proc of another PID namespace has other numbers than those that kill(2) takes.
    if (readlinkSync('/proc/self') !== String(process.pid)) return [];
    return readdirSync('/proc').map(Number).filter(Number.isInteger);
  } catch {
    return [];
  }
}
