/** A real browser for page tests: Debian's chromium, or the binary in HOLDFAST_CHROMIUM. */
import { existsSync } from 'node:fs';
import { type Browser, chromium, type Page } from 'playwright-core';
import { test } from 'vitest';

const program = process.env.HOLDFAST_CHROMIUM ?? '/usr/bin/chromium';
const QUIET = ['background-networking', 'component-update', 'sync', 'quic', 'gpu'].map(
  (what) => `--disable-${what}`,
);

/**
 * Whether there is a browser. If not, a skipped test says so in the extended tier.
 * @param what the test that is skipped
 */
export function hasBrowser(what: string): boolean {
  const installed = existsSync(program);
  if (!installed)
    test.skip(`NOT RUN: ${what} in a browser: ${program} not found (apt-get install chromium)`, {
      tags: ['extended'],
    }, () => {});
  return installed;
}

export function startBrowser(): Promise<Browser> {
  return chromium.launch({ executablePath: program, args: ['--no-sandbox', '--no-first-run', ...QUIET] });
}

/** Collects a page's console messages, errors and network requests. Tests expect the list to stay empty. */
export function complaintsOf(tab: Page): readonly string[] {
  const problems: string[] = [];
  tab.on('console', (message) => problems.push(message.text()));
  tab.on('pageerror', (error) => problems.push(error.message));
  tab.on(
    'request',
    (request) => request.url().startsWith('file:') || problems.push(`requested ${request.url()}`),
  );
  return problems;
}
