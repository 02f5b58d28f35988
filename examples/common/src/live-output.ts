/* TTY output: a scrolling log above a status block that is redrawn in place. */
import { writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Block, Output } from './output.ts';
import { paint } from './paint.ts';

const FRAME_MS = 50;
const PAUSE_MS = 500;
const HIDE_CURSOR = '\x1b[?25l';
const SHOW_CURSOR = '\x1b[?25h';
const CLEAR_DOWN = '\x1b[J';
const CLEAR_REST = '\x1b[K';

export function liveOutput(block: Block): Output {
  return new LiveOutput(block);
}

class LiveOutput implements Output {
  private readonly block: Block;
  private readonly timer: NodeJS.Timeout;
  private height = 0;
  private open = true;

  constructor(block: Block) {
    this.block = block;
    process.stdout.write(HIDE_CURSOR);
    process.once('exit', showCursor);
    this.timer = setInterval(() => this.draw(), FRAME_MS).unref();
  }

  heading(text: string): void {
    this.print('', paint('bold', text));
  }

  print(...lines: string[]): void {
    this.draw(lines);
  }

  async pause(): Promise<void> {
    await sleep(PAUSE_MS);
  }

  close(): void {
    if (!this.open) return;
    clearInterval(this.timer);
    process.stdout.write(this.upToBlock() + CLEAR_DOWN + SHOW_CURSOR);
    process.off('exit', showCursor);
    this.open = false;
  }

  /** One write for each frame: the new log lines, then the block again. */
  private draw(output: string[] = []): void {
    if (!this.open) return;
    const width = Math.min(process.stdout.columns ?? 80, 80) - 1;
    const rule = paint('dim', '─'.repeat(width));
    const block = ['', rule, ...this.block(width), rule];
    const text = [...output, ...block].map((line) => `${line}${CLEAR_REST}\n`).join('');
    process.stdout.write(this.upToBlock() + text + CLEAR_DOWN);
    this.height = block.length;
  }

  private upToBlock(): string {
    return this.height > 0 ? `\r\x1b[${this.height}A` : '\r';
  }
}

/** Synchronous, so that it also works on an unexpected exit. */
function showCursor(): void {
  writeSync(1, SHOW_CURSOR);
}
