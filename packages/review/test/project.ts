/** Reviews a project that a test gives as text. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Scan, scan } from '../src/scan.ts';

export const UNLOCK = `"if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end"`;

export async function scanFiles(files: Readonly<Record<string, string>>): Promise<Scan> {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-project-'));
  try {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
    return await scan([folder]);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** The findings in one file, each as its fault and how sure it is. */
export async function faultsIn(name: string, text: string): Promise<string[]> {
  const { findings } = await scanFiles({ [name]: text });
  return findings.map(({ fault, sure }) => `${fault} ${sure}`);
}

/** The lines of the locks, and of the possible locks, that have no timeout. */
export async function endless(files: string | Record<string, string>): Promise<number[]> {
  const { inventory } = await scanFiles(typeof files === 'string' ? { 'a.js': files } : files);
  return inventory
    .filter((one) => one.status !== 'not-a-lock' && one.timeout === 'no')
    .map(({ line }) => line);
}
