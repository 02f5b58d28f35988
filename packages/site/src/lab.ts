/** Adds the lab's standalone pages to the site. The lab starts its own Redis server. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from './tools.ts';

const LAB = join(ROOT, 'packages/lab/bin/holdfast-lab.js');
const BACK_LINK = '<p><a href="../index.html">Holdfast documentation</a></p>';

export const LAB_PAGES = [
  { text: 'Sequence diagrams', link: '/lab/index.html', command: 'run' },
  { text: 'Choose the interleaving', link: '/lab/play.html', command: 'play' },
] as const;

/** Rejects if a step of the lab has an unexpected result. */
export async function writeLabPages(outDir: string, steps: readonly string[]): Promise<void> {
  mkdirSync(join(outDir, 'lab'), { recursive: true });
  for (const { link, command } of LAB_PAGES) {
    const file = join(outDir, link);
    await promisify(execFile)(process.execPath, [LAB, command, ...steps, '--html', file], {
      maxBuffer: 64 * 1024 * 1024,
    });
    writeFileSync(file, readFileSync(file, 'utf8').replace('<body>', `<body>\n${BACK_LINK}`));
  }
}
