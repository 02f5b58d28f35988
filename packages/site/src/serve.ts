import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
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
    plugins: [notFoundPage(outDir)],
    base,
    build: { outDir },
    preview: { host: '127.0.0.1', port: 0 },
  });
  return { url: server.resolvedUrls?.local[0] ?? '', close: () => server.close() };
}

/** Answers an unknown address with 404.html, as GitHub Pages does. */
const notFoundPage = (outDir: string): Plugin => ({
  name: 'not-found-page',
  configurePreviewServer:
    ({ middlewares }) =>
    () => {
      middlewares.use(({ url = '' }, response, next) => {
        // Vite serves the pages after this hook.
        if (existsSync(join(outDir, unescapePath(url.replace(/\?.*/, ''))))) return next();
        response.writeHead(404, { 'content-type': 'text/html' }).end(readFileSync(join(outDir, '404.html')));
      });
    },
});
