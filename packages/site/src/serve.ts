import { preview } from 'vite';

/** Serves a built site on a free loopback port. `vitepress preview` would listen on all interfaces. */
export async function serveSite(
  outDir: string,
  base: string,
): Promise<{ url: string; close(): Promise<void> }> {
  const server = await preview({
    configFile: false,
    appType: 'mpa',
    base,
    build: { outDir },
    preview: { host: '127.0.0.1', port: 0 },
  });
  return { url: server.resolvedUrls?.local[0] ?? '', close: () => server.close() };
}
