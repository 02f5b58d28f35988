/** A real terminal, driven through tmux. */
import { execFileSync } from 'node:child_process';
import { test } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { PROGRAM } from './cli.ts';

/** Whether tmux is installed. If not, a skipped test says so in the extended tier. */
export function hasTmux(what: string): boolean {
  try {
    execFileSync('tmux', ['-V']);
    return true;
  } catch {
    test.skip(`NOT RUN: ${what}: tmux is not installed (apt-get install tmux)`, {
      tags: ['extended'],
    }, () => {});
    return false;
  }
}

export class Terminal {
  readonly #socket: string;

  constructor(name: string) {
    this.#socket = `holdfast-${name}-${process.pid}`;
    this.#tmux('-f', '/dev/null', 'new-session', '-d', '-s', 'main', '-x', '160', '-y', '24', 'sh');
  }

  /** Runs the CLI, then prints `exited with N`. */
  holdfast(url: string, words: string): void {
    // Reset the screen synchronously, so that earlier output cannot match. `clear` would be too late.
    this.#tmux('send-keys', '-R', '-t', 'main');
    const program = `REDIS_URL=${url} ${process.execPath} ${PROGRAM} ${words}`;
    this.type(`${program}; echo "exited with $?"`, 'Enter');
  }

  type(...keys: string[]): void {
    this.#tmux('send-keys', '-t', 'main', ...keys);
  }

  get text(): string {
    return this.#tmux('capture-pane', '-p', '-t', 'main');
  }

  shows(pattern: RegExp): Promise<unknown> {
    return eventually(() => pattern.test(this.text), { what: `${pattern} on the screen`, withinMs: 20_000 });
  }

  close(): void {
    this.#tmux('kill-server');
  }

  #tmux(...args: string[]): string {
    return execFileSync('tmux', ['-L', this.#socket, ...args], { encoding: 'utf8' });
  }
}
