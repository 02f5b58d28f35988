// Lets a step of the build do nothing if nothing has changed, since the build runs before every test command.
import { readdirSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';

/** @type {(file: string) => number} */
const mtimeOf = (file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;

/**
 * Whether every output exists, and is newer than every input.
 *
 * @param {string[]} outputs
 * @param {string[]} inputs
 * @returns {boolean}
 */
export function isUpToDate(outputs, inputs) {
  return Math.min(...outputs.map(mtimeOf)) > Math.max(...inputs.map(mtimeOf));
}

/**
 * For outputs that a step has not rewritten because their content is the same.
 *
 * @param {string[]} outputs
 */
export function markUpToDate(outputs) {
  const now = new Date();
  for (const file of outputs) utimesSync(file, now, now);
}

/** @type {(folder: string, extension: string) => string[]} */
export const filesIn = (folder, extension) =>
  readdirSync(folder, { recursive: true })
    .filter((file) => file.endsWith(extension))
    .map((file) => join(folder, file));
