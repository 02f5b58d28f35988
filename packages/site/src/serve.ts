import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { unescape as unescapePath } from 'node:querystring';
import { type Plugin, preview } from 'vite';

/** Serves a built site on a free loopback port. `vitepress preview` would listen on all interfaces. */
export async function serveSite(
  outDir: string,
  base: string,
): Promise<{ url: string; close(): Promise<void> }> {
  const server = await preview({
    configFile: false,
    appType: 'mpa',
    plugins: [finalSlash(outDir, base), notFoundPage(outDir)],
    base,
    build: { outDir },
    preview: { host: '127.0.0.1', port: 0 },
  });
  return { url: server.resolvedUrls?.local[0] ?? '', close: () => server.close() };
}

const pathOf = (url: string): string => posix.normalize(unescapePath(url.replace(/\?.*/, '')));

/** Redirects `/docs` to `/docs/`, as GitHub Pages does. */
const finalSlash = (outDir: string, base: string): Plugin => ({
  name: 'final-slash',
  configurePreviewServer({ middlewares }) {
    middlewares.use(({ url = '' }, response, next) => {
      const path = pathOf(url);
      const index = join(outDir, posix.relative(base, path), 'index.html');
      if (path.endsWith('/') || !`${path}/`.startsWith(base) || !existsSync(index)) return next();
      response.writeHead(302, { location: url.replace(/\?|$/, '/$&') }).end();
    });
  },
});

/** Answers an unknown address with 404.html, as GitHub Pages does. */
const notFoundPage = (outDir: string): Plugin => ({
  name: 'not-found-page',
  configurePreviewServer:
    ({ middlewares }) =>
    () => {
      middlewares.use(({ url = '' }, response, next) => {
        // Vite has served all other files by now, and serves the pages after this hook.
        const path = pathOf(url);
        if (path.endsWith('.html') && existsSync(join(outDir, path))) return next();
        response.writeHead(404, { 'content-type': 'text/html' }).end(readFileSync(join(outDir, '404.html')));
      });
    },
});
