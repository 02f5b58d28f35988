/** The API reference: TypeDoc writes one Markdown page per entry point, from the published declarations. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pageUrl } from './links.ts';
import type { NavItem } from './navigation.ts';
import { readMarkdown } from './pages.ts';
import { ROOT, runTool, TOOLS } from './tools.ts';

const DIST = 'packages/holdfast/dist';

export async function apiReference(): Promise<{ pages: Map<string, string>; items: NavItem[] }> {
  const { name, exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const stage = mkdtempSync(join(TOOLS, 'stage-'));
  try {
    cpSync(join(ROOT, DIST), join(stage, DIST), {
      recursive: true,
      filter: (file) => !/\.(js|map|cts)$/.test(file),
    });
    const entries = Object.entries<{ import?: { types: string } }>(exports).flatMap(([path, conditions]) =>
      conditions.import ? [{ text: name + path.slice(1), file: join(stage, conditions.import.types) }] : [],
    );
    for (const { text, file } of entries)
      writeFileSync(file, withModuleTag(readFileSync(file, 'utf8'), text));
    const files = entries.map(({ file }) => file);
    const tsconfig = join(stage, 'tsconfig.json');
    writeFileSync(tsconfig, JSON.stringify({ extends: join(ROOT, 'tsconfig.base.json'), files }));
    await runTool('typedoc', [...files, '--tsconfig', tsconfig, '--out', join(stage, 'api')]);
    const pages = readMarkdown(stage, 'api');
    // TypeDoc chooses the file names, and lists them on its index page.
    const links = [...(pages.get('api/README.md') ?? '').matchAll(/\[(.+?)\]\((.+?\.md)\)/g)];
    return { pages, items: links.map(([, text = '', file]) => ({ text, link: pageUrl(`api/${file}`) })) };
  } finally {
    rmSync(stage, { recursive: true });
  }
}

/** Names the module after its import path; TypeDoc would use the file name. */
function withModuleTag(source: string, name: string): string {
  return (source.startsWith('/**') ? source : `/** */\n${source}`).replace('*/', `\n * @module ${name}\n */`);
}
