/** Copies the pages into a staging directory and runs VitePress on it. */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type LinkTargets, sitePath } from './links.ts';
import type { NavGroup, NavItem } from './navigation.ts';
import { ROOT, runVitePress, TOOLS } from './tools.ts';

export interface SiteData {
  readonly version: string;
  readonly outDir: string;
  /** The URL path of the site, with a slash at both ends. */
  readonly base: string;
  readonly sidebar: NavGroup[];
  readonly lab: readonly NavItem[];
  readonly targets: LinkTargets;
  /** The texts of the library's errors and warnings, by their code. */
  readonly messages: Readonly<Record<string, readonly string[]>>;
  /** Other terms for a page or section, by its address. */
  readonly synonyms: Readonly<Record<string, readonly string[]>>;
  /** Other words for a word of any heading. */
  readonly alternatives: Readonly<Record<string, readonly string[]>>;
}

export async function buildSite(pages: ReadonlyMap<string, string>, data: SiteData): Promise<void> {
  // Inside tools/, so that the compiled pages can import Vue.
  const stage = mkdtempSync(join(TOOLS, 'stage-'));
  try {
    cpSync(join(ROOT, 'docs'), join(stage, 'docs'), {
      recursive: true,
      filter: (file) => !file.endsWith('.md'),
    });
    for (const [file, text] of pages) write(join(stage, sitePath(file)), text);
    write(
      join(stage, '.vitepress/config.ts'),
      `import { siteConfig } from '../../config.ts';\nexport default siteConfig(${JSON.stringify(data)});\n`,
    );
    write(join(stage, '.vitepress/theme/index.ts'), `export { default } from '../../../theme.ts';\n`);
    await runVitePress(['build', stage]);
  } finally {
    rmSync(stage, { recursive: true });
  }
}

function write(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}
