import { createHash } from 'node:crypto';

import { type Page, test as base } from '@playwright/test';

import { Daemon, type Options } from './daemon';

const SHARED: Options = {
  plugins: ['flaky'],
  settings: `
[jobs.flaky]
timeout = "2m"

[schedules.nightly]
type = "flaky"
payload = { message = "from the schedule" }
cron = "30 2 * * *"
`,
};

interface Fixtures {
  /** Starts a daemon that only this test uses. */
  start: (options?: Options) => Promise<Daemon>;
  /** Fails the test if the page reports an error, such as a violation of the content policy. */
  noErrors: void;
}

/** `daemon` is shared, so tests tell their jobs apart by group. */
export const test = base.extend<Fixtures, { daemon: Daemon }>({
  daemon: [
    async ({}, use) => {
      const daemon = await Daemon.create(SHARED);
      await use(daemon);
      await daemon.remove();
    },
    { scope: 'worker', timeout: 180_000 },
  ],
  start: async ({}, use) => {
    const started: Daemon[] = [];
    await use(async (options = {}) => {
      const daemon = await Daemon.create(options);
      started.push(daemon);
      return daemon;
    });
    for (const daemon of started) await daemon.remove();
  },
  baseURL: async ({ daemon }, use) => use(daemon.url),
  noErrors: [
    async ({ page }, use) => {
      const errors: string[] = [];
      page.on('pageerror', (error) => errors.push(String(error)));
      page.on('console', (message) => {
        // The browser reports each answer that is no success, expected or not.
        if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) errors.push(message.text());
      });
      await use();
      if (errors.length > 0) throw new Error(`the page reported:\n${errors.join('\n')}`);
    },
    { auto: true },
  ],
});

export { expect } from '@playwright/test';

/** The settings of a token whose secret is its name. */
export function token(name: string, roles: string[], rest = ''): string {
  return `[server.tokens.${name}]\nsha256 = "${createHash('sha256').update(name).digest('hex')}"\nroles = ${JSON.stringify(roles)}\n${rest}\n`;
}

export async function signIn(page: Page, secret: string): Promise<void> {
  await page.getByLabel('Token').fill(secret);
  await page.getByRole('button', { name: 'Sign in' }).click();
}

export async function search(page: Page, text: string): Promise<void> {
  await page.getByRole('searchbox').fill(text);
  await page.getByRole('searchbox').press('Enter');
}

/** Presses a button of the open dialog. */
export async function confirm(page: Page, name: string): Promise<void> {
  await page.getByRole('dialog').getByRole('button', { name, exact: true }).click();
}
