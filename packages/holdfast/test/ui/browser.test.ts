/**
 * The mounted dashboard in a real browser, behind proxies.
 *
 * @module-tag extended
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { hasBrowser, startBrowser } from '../../../testkit/src/browser.ts';
import { eventually, freePort, startProxy } from '../../../testkit/src/index.ts';
import { dashboard } from '../../src/integrations/ui/index.ts';
import { startRedis } from './support/redis.ts';
import { serve } from './support/viewer.ts';

const NGINX = [...(process.env.PATH ?? '').split(delimiter), '/usr/sbin']
  .map((path) => join(path, 'nginx'))
  .find(existsSync);
const TOKEN = 'SCRIPT+base64/token0123==';

async function startNginx(location: string): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-nginx-'));
  const address = `127.0.0.1:${await freePort()}`;
  const config = [
    'daemon off; master_process off; pid nginx.pid; events {}',
    'http { access_log off;',
    ...['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`),
    `server { listen ${address}; location /admin/ { ${location} } } }`,
  ];
  writeFileSync(join(directory, 'nginx.conf'), config.join('\n'));
  const nginx = spawn(NGINX ?? '', ['-p', directory, '-c', 'nginx.conf', '-e', 'stderr'], {
    stdio: 'ignore',
  });
  const exited = once(nginx, 'exit');
  onTestFinished(async () => {
    nginx.kill('SIGKILL');
    await exited;
    rmSync(directory, { recursive: true });
  });
  const url = `http://${address}/admin/`;
  await eventually(() => fetch(url));
  return url;
}

describe.skipIf(!hasBrowser('the mounted dashboard'))('in a browser', () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await startBrowser();
  });
  afterAll(() => browser?.close());

  test.skipIf(NGINX === undefined).each([
    ['', TOKEN],
    ['proxy_set_header Host $host;', encodeURIComponent(TOKEN)],
  ])('releases a lock behind nginx with %j and the token %s', async (setting, token) => {
    await using setup = await startRedis();
    const { name } = await setup.holdfast.lock('pasted\u2028text\u2029').acquire();
    const ui = dashboard(setup.redis, {
      release: true,
      token: TOKEN,
      tokenFor: 'everything',
      title: 'STYLE SCRIPT',
    });
    onTestFinished(() => ui.close());
    using site = await serve(ui.handler);
    await using tab = await browser.newPage();
    await tab.goto(`${await startNginx(`proxy_pass ${site.url}/; ${setting}`)}#token=${token}`);
    await tab.locator('.row', { hasText: 'pasted' }).click();
    await tab.getByRole('button', { name: 'Release…' }).click();
    await tab.getByRole('button', { name: 'Force release' }).click();
    await tab.getByText('Released.', { exact: true }).waitFor();
    expect((await setup.holdfast.inspect(name)).state).toBe('free');
  });

  test('accepts a URL with a new token in a tab that is already open', async () => {
    await using setup = await startRedis();
    const ui = dashboard(setup.redis, { token: TOKEN, tokenFor: 'everything' });
    onTestFinished(() => ui.close());
    using site = await serve(ui.handler);
    await using tab = await browser.newPage();
    await tab.goto(`${site.url}/#token=outdated`);
    await tab.getByText('missing or invalid token').waitFor();
    await tab.goto(`${site.url}/#token=${TOKEN}`);
    await tab.locator('[data-state=live]').waitFor();
    expect(tab.url()).not.toContain('token');
  });

  test('stops showing "live" when its connection goes silent, and recovers', async () => {
    await using setup = await startRedis();
    const ui = dashboard(setup.redis);
    onTestFinished(() => ui.close());
    using site = await serve(ui.handler);
    await using proxy = await startProxy({ port: site.port });
    await using tab = await browser.newPage();
    await tab.goto(`http://127.0.0.1:${proxy.port}`);
    await tab.locator('[data-state=live]').waitFor();
    proxy.silence('both');
    expect(await tab.locator('[data-state=down]').textContent()).toMatch(/not responding/);
    proxy.heal();
    await tab.locator('[data-state=live]').waitFor();
  });
});
