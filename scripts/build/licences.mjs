// The licences of other people's code, which have to ship with each copy of it.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * The name, version and licence text of an installed package.
 *
 * @param {string} folder
 * @returns {string}
 */
export function licenceOf(folder) {
  const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const file = readdirSync(folder).find((one) => /^licen[cs]e/i.test(one));
  if (file === undefined) throw new Error(`${name} cannot be shipped: it has no licence file`);
  return `${name} ${version} (${license})\n\n${readFileSync(join(folder, file), 'utf8').trim()}\n`;
}

/** @type {(licences: string[]) => string} */
export const licenceFile = (licences) => licences.toSorted().join('\n----\n\n');

/**
 * The licence file for all packages that are part of a bundle.
 *
 * @param {import('rolldown').RolldownOutput['output']} output
 * @returns {string}
 */
export function bundledLicences(output) {
  const modules = output.flatMap(({ moduleIds = [] }) => moduleIds);
  const folders = modules.flatMap(
    (id) => /^.*[\\/]node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/.exec(id) ?? [],
  );
  return licenceFile([...new Set(folders)].map(licenceOf));
}
