// Writes the API reference in docs/api from the doc comments of the compiled declarations. Fails if an export
// lacks a comment, an example or a page, and with --check if the pages are out of date.
//
// TypeDoc cannot do this: it needs TypeScript 6, a second compiler that every install from git would fetch.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { toMarkdown } from './api-reference/markdown.mjs';
import { readReference } from './api-reference/model.mjs';

function fail(lines) {
  console.error(lines.join('\n'));
  process.exit(1);
}

const { pages, problems } = readReference();
if (problems.length > 0) fail(problems);

const files = toMarkdown(pages);
const folder = new URL('../../docs/api/', import.meta.url);
const present = existsSync(folder) ? readdirSync(folder).filter((file) => file.endsWith('.md')) : [];
const stale = [...new Set([...files.keys(), ...present])].filter(
  (file) => !present.includes(file) || readFileSync(new URL(file, folder), 'utf8') !== files.get(file),
);

if (stale.length > 0 && process.argv.includes('--check'))
  fail(stale.map((file) => `docs/api/${file} is out of date: run \`npm run generate\``));

mkdirSync(folder, { recursive: true });
for (const file of stale) {
  if (files.has(file)) writeFileSync(new URL(file, folder), files.get(file));
  else rmSync(new URL(file, folder));
}
