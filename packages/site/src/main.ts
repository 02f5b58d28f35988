/** `npm run docs`: builds the site, and fails on a dead link. */
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join, posix, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { buildSite } from './build.ts';
import { deadLinks } from './dead-links.ts';
import { LAB_PAGES, writeLabPages } from './lab.ts';
import { repositoryUrl } from './links.ts';
import { readMessages } from './messages.ts';
import { manualSidebar, readSidebar } from './navigation.ts';
import { readPages } from './pages.ts';
import { serveSite } from './serve.ts';
import { readAlternatives, readSynonyms } from './synonyms.ts';
import { installTools, ROOT } from './tools.ts';

const OPTIONS = {
  out: { type: 'string', default: 'site' },
  base: { type: 'string', default: '/' },
  steps: { type: 'string', default: 'all' },
  serve: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
} as const;

const API_INDEX = 'docs/api/README.md';

const HELP = `Usage: npm run docs -- [options]

Build the documentation site. The first run installs VitePress.

  --serve        serve the site on 127.0.0.1 after building it
  --out DIR      empty output directory (default: site, which is overwritten)
  --base PATH    URL path where the site will be hosted (default: /)
  --steps LIST   lab steps to include, such as 0,3 (default: all)`;

async function build(outDir: string, base: string, steps: readonly string[]): Promise<void> {
  await installTools();
  const pages = readPages(ROOT);
  const { repository, version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const targets = { pages: [...pages.keys()], repository: repositoryUrl(repository, process.env) };
  const api = readSidebar(pages.get(API_INDEX) ?? '', targets, API_INDEX).flatMap(({ items }) => items);
  const sidebar = [...manualSidebar(pages, targets), { text: 'API', items: api, collapsed: true }];
  console.error(`Building ${pages.size} pages…`);
  const terms = {
    messages: readMessages(ROOT),
    synonyms: readSynonyms(ROOT, targets),
    alternatives: readAlternatives(ROOT),
  };
  await buildSite(pages, { version, outDir, base, sidebar, lab: LAB_PAGES, targets, ...terms });
  console.error(`Running the lab (steps: ${steps})…`);
  await writeLabPages(outDir, steps);
  const dead = deadLinks(outDir, base);
  if (dead.length > 0) throw new Error(`dead links:\n  ${dead.join('\n  ')}`);
}

async function main(): Promise<void> {
  const { values } = parseArgs({ options: OPTIONS });
  if (values.help) return console.log(HELP);
  const outDir = resolve(values.out);
  const base = posix.join('/', values.base, '/');
  if (values.out === OPTIONS.out.default) rmSync(outDir, { recursive: true, force: true });
  else if (existsSync(outDir) && readdirSync(outDir).length > 0)
    throw new Error(`--out: ${values.out} is not empty`);
  await build(outDir, base, values.steps.split(','));
  if (values.serve) console.log(`Serving ${(await serveSite(outDir, base)).url} (Ctrl+C to stop)`);
  else console.log(`Built ${outDir}. Viewing it needs a web server: npm run docs -- --serve`);
}

main().catch((error: Error) => {
  console.error(`docs: ${error.message}`);
  process.exitCode = 1;
});
