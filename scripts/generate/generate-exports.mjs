// Writes the entry points of scripts/build/entries.mjs into package.json. With --check, fails if they
// are out of date.
import { readFileSync, writeFileSync } from 'node:fs';
import { EXPORTS, WITHOUT_EXPORTS } from '../build/entries.mjs';

const file = new URL('../../package.json', import.meta.url);
const before = readFileSync(file, 'utf8');
const after = `${JSON.stringify({ ...JSON.parse(before), exports: EXPORTS, ...WITHOUT_EXPORTS }, null, 2)}\n`;

if (after !== before && process.argv.includes('--check')) {
  console.error('The exports in package.json do not match scripts/build/entries.mjs: run npm run generate');
  process.exit(1);
}
if (after !== before) writeFileSync(file, after);
