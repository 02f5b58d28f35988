/**
 * Writes the page of `--html FILE`. Whether the file can be written is checked before the run, which may take
 * a minute.
 */

import { accessSync, constants, existsSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { UsageError } from '@holdfast/example-common';
import { assertReplaceable } from '@holdfast/review/dist/report-file.js';

export function checkHtmlFile(file: string | undefined): void {
  if (file === undefined) return;
  try {
    assertReplaceable(file);
    accessSync(existsSync(file) ? file : dirname(resolve(file)), constants.W_OK);
  } catch (error) {
    throw new UsageError(`--html: ${file} cannot be written: ${(error as Error).message}.`, 2);
  }
}

export function writeHtmlFile(file: string | undefined, page: () => string): void {
  if (file === undefined) return;
  writeFileSync(file, page());
  process.stderr.write(`Wrote ${file}\n`);
}
