/** A server, processes that use it, and a dashboard in a real browser. All of it ends with the test. */
import type { Redis } from 'ioredis';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { startBrowser } from '../../../../testkit/src/browser.ts';
import type { RedisProcess } from '../../../../testkit/src/index.ts';
import { Holdfast, type HoldfastOptions } from '../../../src/index.ts';
import { type DashboardOptions, dashboard } from '../../../src/integrations/ui/index.ts';
import { startRedis } from './redis.ts';
import { serve } from './viewer.ts';

export const PHONE = 390;
export const DESKTOP = 1_280;
export const PATIENTLY = { timeout: 30_000 };

interface TabOptions extends DashboardOptions {
  readonly hash?: string;
  readonly width?: number;
  /** The dashboard's client, if it is not the scene's. */
  readonly client?: object;
}

export interface Scene {
  readonly redis: Redis;
  readonly server: RedisProcess;
  readonly url: string;
  /** An instance with the prefix `lock`, whose leases and waits outlast any test. */
  process(label: string, options?: Partial<HoldfastOptions>, client?: object): Holdfast;
  /** Opens a new dashboard. The test fails if its page throws. */
  open(options?: TabOptions): Promise<Page>;
}

/** Starts a browser for the suite, and returns the function with which each test sets its scene. */
export function scenes(): () => Promise<Scene> {
  let browser: Browser;
  beforeAll(async () => {
    browser = await startBrowser();
  });
  afterAll(() => browser?.close());
  return async () => {
    const setup = await startRedis('lock');
    onTestFinished(() => setup[Symbol.asyncDispose]());
    const { redis, server } = setup;
    return {
      redis,
      server,
      url: server.url,
      process(label, options, client = redis) {
        const long = { ttlMs: 600_000, waitMs: 600_000, commandTimeoutMs: 60_000 };
        const holdfast = new Holdfast(client, { prefix: 'lock', label, ...long, ...options });
        onTestFinished(() => holdfast.close());
        return holdfast;
      },
      async open({ hash = '', width = DESKTOP, client = redis, ...options } = {}) {
        const ui = dashboard(client, { prefix: 'lock', release: true, tokenFor: 'changes', ...options });
        const site = await serve(ui.handler);
        const tab = await browser.newPage({ viewport: { width, height: 800 } });
        const errors: string[] = [];
        tab.on('pageerror', ({ message }) => errors.push(message));
        onTestFinished(async () => {
          await tab.close();
          await ui.close();
          site[Symbol.dispose]();
          expect(errors).toEqual([]);
        });
        await tab.goto(`${site.url}/${hash}`);
        return tab;
      },
    };
  };
}

/** Lets a call wait until its instance is closed. */
export function leaveWaiting(call: Promise<unknown>): void {
  call.catch(() => {});
}

/** Holds a lock as if since `ms` ago. The fencing token is the time of the grant in µs. */
export async function holdLong(redis: Redis, holdfast: Holdfast, name: string, ms = 60_000): Promise<void> {
  const { fencingToken, holderId } = await holdfast.lock(name).acquire();
  await redis.set(
    `lock:${name}`,
    holderId.replace(`:${fencingToken}`, `:${fencingToken - ms * 1_000}`),
    'KEEPTTL',
  );
}

export function namesIn(tab: Page): Promise<string[]> {
  return tab.locator('.row .name').allTextContents();
}
