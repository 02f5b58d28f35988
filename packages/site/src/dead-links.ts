/** Finds links in the built site whose file or anchor is missing. External links are not followed. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isExternal } from './links.ts';

export function deadLinks(outDir: string, base: string): string[] {
  const pages = new Map(
    readdirSync(outDir, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.html'))
      .map((file) => [file, parsePage(readFileSync(join(outDir, file), 'utf8'))]),
  );
  function exists({ pathname, hash }: URL): boolean {
    const file = decodeURI(pathname.replace(/\/$/, '/index.html')).slice(base.length);
    if (!pathname.startsWith(base) || !existsSync(join(outDir, file))) return false;
    return hash === '' || pages.get(file)?.ids.has(decodeURIComponent(hash.slice(1))) === true;
  }
  return [...pages].flatMap(([page, { links }]) =>
    links.filter((link) => !exists(new URL(link, `file://${base}${page}`))).map((link) => `${page}: ${link}`),
  );
}

function parsePage(html: string): { links: string[]; ids: Set<string> } {
  const values = (pattern: RegExp) =>
    [...html.matchAll(pattern)].map(([, value = '']) =>
      value.replaceAll('&quot;', '"').replaceAll('&amp;', '&'),
    );
  return {
    links: values(/<[^>]*? (?:href|src|srcset)="([^"]*)"/g).filter((link) => !isExternal(link)),
    ids: new Set(values(/<[^>]*? (?:id|name)="([^"]*)"/g)),
  };
}
