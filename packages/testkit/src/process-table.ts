/** Lists processes with `ps`, using only options that both Linux and macOS have. */
import { execFileSync } from 'node:child_process';

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  /** The full command line. */
  readonly command: string;
}

/** All processes except zombies, which have exited but have not been reaped yet. */
export function listProcesses(): ProcessEntry[] {
  const columns = ['pid=', 'ppid=', 'stat=', 'args='].flatMap((column) => ['-o', column]);
  const table = execFileSync('ps', ['-A', '-ww', ...columns], { encoding: 'utf8', maxBuffer: 64 << 20 });
  return [...table.matchAll(/^ *(\d+) +(\d+) +[^Z\s]\S* +(.*)$/gm)].map(([, pid, parent, command = '']) => ({
    pid: Number(pid),
    parent: Number(parent),
    command,
  }));
}

/** The children of a process, their children, and so on. */
export function descendantsOf(pid: number, all: readonly ProcessEntry[] = listProcesses()): ProcessEntry[] {
  return all
    .filter(({ parent }) => parent === pid)
    .flatMap((child) => [child, ...descendantsOf(child.pid, all)]);
}

export function isAlive(pid: number): boolean {
  return listProcesses().some((entry) => entry.pid === pid);
}
