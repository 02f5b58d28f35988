/** Runs the built CLI as a child process. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { eventually } from '../../../testkit/src/index.ts';
import { running } from './leftovers.ts';

export const PROGRAM = fileURLToPath(new URL('../../bin/holdfast.js', import.meta.url));

export interface Result {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Started {
  readonly child: ChildProcess;
  readonly pid: number;
  readonly ended: Promise<Result>;
  /** Output so far. */
  readonly text: { stdout: string; stderr: string };
}

export interface StartOptions {
  readonly env?: Record<string, string>;
  readonly input?: string;
}

export function start(url: string, args: readonly string[], { env, input }: StartOptions = {}): Started {
  const { FORCE_COLOR, NO_COLOR, ...own } = process.env;
  const child = spawn(process.execPath, [PROGRAM, ...args], {
    env: { ...own, REDIS_URL: url, ...env },
  });
  const { pid } = child;
  if (pid === undefined) throw new Error('holdfast could not be started');
  running.add(pid);
  child.once('exit', () => running.delete(pid));
  const text = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', (chunk: string) => {
      text[name] += chunk;
    });
  child.stdin.on('error', () => {});
  child.stdin.end(input ?? '');
  const ended = once(child, 'close').then(([code]) => ({ code, ...text }));
  return { child, pid, ended, text };
}

export function run(url: string, args: readonly string[], options?: StartOptions): Promise<Result> {
  return start(url, args, options).ended;
}

/** Resolves with the file's contents once it has a complete line. */
export function lineIn(file: string): Promise<string> {
  return eventually(
    () => {
      const text = readFileSync(file, 'utf8');
      return text.endsWith('\n') ? text.trim() : '';
    },
    { what: `a line in ${file}` },
  );
}
