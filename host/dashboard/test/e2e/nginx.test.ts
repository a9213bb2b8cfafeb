/** The configuration of docs/guides/dashboard.md, on a plain-HTTP origin that isn't a secure context. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Page } from '@playwright/test';

import { type Daemon, REPOSITORY, reservePort } from './daemon';
import { test as base, confirm, expect } from './fixtures';

function documented(language: string): string {
  const guide = readFileSync(join(REPOSITORY, 'docs/guides/dashboard.md'), 'utf8');
  return guide.split('## Behind nginx')[1]!.split(`\`\`\`${language}\n`)[1]!.split('```')[0]!;
}

// Started as root, nginx would run its workers as another user, whom a daemon without tokens refuses.
const USER = process.getuid?.() === 0 ? 'user root;' : '';

const configuration = (port: number, daemon: Daemon) => `
${USER}
daemon off;
pid nginx.pid;
events {}
http {
  access_log off;
  ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`).join(' ')}
  server {
    listen 127.0.0.1:${port};
    ${documented('nginx').replace('http://127.0.0.1:7440', daemon.url)}
  }
}`;

const test = base.extend<{ site: { url: string; daemon: Daemon } }>({
  site: async ({ start }, use) => {
    const daemon = await start({ settings: documented('toml').replace('[server]', '') });
    const port = await reservePort();
    const directory = mkdtempSync(join(tmpdir(), 'jobq-nginx-'));
    writeFileSync(join(directory, 'nginx.conf'), configuration(port, daemon));
    const nginx = spawn('nginx', ['-p', directory, '-c', 'nginx.conf', '-e', 'error.log'], { stdio: 'inherit' });
    await once(nginx, 'spawn');
    await expect(async () => expect((await fetch(`http://127.0.0.1:${port}/jobq/readyz`)).ok).toBe(true)).toPass({ timeout: 20_000 });
    await use({ url: `http://jobs.example.com:${port}/jobq`, daemon });
    nginx.kill();
    await once(nginx, 'exit');
    rmSync(directory, { recursive: true });
  },
});

test('the page loads, receives events and changes the queue at a sub-path', async ({ page, site: { url, daemon } }) => {
  const requested: string[] = [];
  page.on('request', (request) => requested.push(request.url()));
  await page.goto(url);
  await expect(page.getByText('Live')).toBeVisible();

  // Only the stream reports an attempt that will be retried.
  const id = await daemon.enqueue({}, { type: 'mail' });
  await daemon.post('/v1/work/fail', { lease: (await daemon.claim()).lease, error: 'greylisted' });
  await page.locator('.feed li', { hasText: 'greylisted' }).getByRole('link').click();
  await expect(page).toHaveURL(`${url}/#/jobs/${id}`);
  await page.reload();
  await page.getByRole('button', { name: 'Cancel…' }).click();
  await confirm(page, 'Cancel job');
  await expect(page.getByText('1 job cancelled')).toBeVisible();
  expect(requested.filter((address) => !address.startsWith(url))).toEqual([]);
});

test('old links and ids with a slash work at a sub-path', async ({ page, site: { url, daemon } }) => {
  daemon.sql(`INSERT INTO jobs (id, type, payload) VALUES ('order/42 #1', 'mail', '{}')`);
  await page.goto(`${url}/jobs?status=pending`);
  await expect(page).toHaveURL(`${url}/#/jobs?status=pending`);
  await page.getByRole('link', { name: 'mail' }).click();
  await expect(page.locator('.id')).toHaveText('order/42 #1');
});

test("the proxy's error page counts as a daemon that is down", async ({ page, site: { url, daemon } }) => {
  await page.goto(url);
  await expect(page.getByText('Live')).toBeVisible();
  await daemon.stop();
  await expect(page.getByText("The daemon isn't responding.")).toBeVisible();
  await daemon.start();
  await expect(page.getByText('Live')).toBeVisible();
});

test('eight tabs all follow a running job, without Web Locks', async ({ context, site: { url, daemon } }) => {
  test.slow();
  const id = await daemon.enqueue({}, { type: 'mail', timeout: '10m' });
  const tabs: Page[] = [];
  const { lease } = await daemon.claim();
  for (let n = 0; n < 8; n += 1) {
    const tab = await context.newPage();
    await tab.goto(`${url}/#/jobs/${id}`);
    await expect(tab.getByText('No logs')).toBeVisible();
    await daemon.post('/v1/work/renew', { leases: [lease] });
    tabs.push(tab);
  }
  expect(await tabs[0]!.evaluate(() => 'locks' in navigator)).toBe(false);
  await daemon.post('/v1/work/log', { lease, lines: [{ level: 'info', message: 'connected to the relay' }] });
  for (const tab of tabs) await expect(tab.getByRole('log')).toContainText('connected to the relay');

  const live = async (open: Page[]) => (await Promise.all(open.map((tab) => tab.locator('.connection.live').count()))).filter(Boolean).length;
  await expect.poll(() => live(tabs)).toBe(1);
  await tabs.pop()!.goto('about:blank');
  await expect.poll(() => live(tabs)).toBe(1);
});
