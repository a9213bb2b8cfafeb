import type { Locator, Page } from '@playwright/test';

import type { Daemon } from './daemon';
import { confirm, expect, signIn, test, token } from './fixtures';

const SETTINGS = `${token('admin', ['read', 'enqueue', 'operate', 'deploy'])}\n[jobs."acme.*"]\ntimeout = "10m"\nhttp = ["https://*"]`;

/** Its jobs keep running, because a daemon soon unloads a type that has none. */
const SOURCE = 'export function handle() { return new Promise((resolve) => setTimeout(resolve, 600_000)); }';

const NAMES = `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 299),
  names (name) AS (SELECT printf('acme.idle.%03d', n) FROM numbers)`;

/** Deploys `acme.sync` and 299 copies of it, from `acme.idle.001`, and signs in. */
async function deployMany(page: Page, daemon: Daemon): Promise<void> {
  daemon.token = 'admin';
  await daemon.put('/v1/types/acme.sync', { language: 'js', source: SOURCE });
  daemon.sql(`${NAMES} INSERT INTO jobs__deployments
    SELECT name, number, digest, deployed_at, deployed_by, extension, code_digest, settings, secret_names, sealed_secrets, owner, code_bytes
    FROM names, jobs__deployments`);
  await page.goto(daemon.url);
  await signIn(page, 'admin');
  await expect(page.getByRole('button', { name: 'Sign out' })).toBeVisible();
}

async function filter(page: Page, type: string): Promise<void> {
  const field = page.getByRole('combobox', { name: 'Type' });
  await field.clear();
  await field.pressSequentially(type);
  await field.press('Enter');
}

function section(page: Page, heading: string): Locator {
  return page.locator('section', { has: page.getByRole('heading', { name: heading, exact: true }) });
}

test('a deployed type shows its own limits and grants, whether or not it is loaded', async ({ page, start }) => {
  // The first deployment may have to compile the JavaScript engine.
  test.setTimeout(300_000);
  const daemon = await start({ settings: SETTINGS });
  daemon.token = 'admin';
  const settings = { memory: '32MiB', http: ['https://api.example.com'] };
  await daemon.put('/v1/types/acme.sync', { language: 'js', source: SOURCE, settings });
  await page.goto(`${daemon.url}/#/types?type=acme.sync`);
  await signIn(page, 'admin');
  const expectOwn = async (state: string) => {
    await expect(page.locator('.head')).toContainText(state);
    await expect(section(page, 'Limits')).toContainText('32 MiB');
    await expect(section(page, 'Grants').locator('code')).toHaveText(['https://api.example.com']);
  };

  await expectOwn('idle');
  await daemon.enqueue({}, { type: 'acme.sync' });
  await expectOwn('serving');
});

test('idle types are counted, and an omitted one is found by its name', async ({ page, start }) => {
  // The first deployment may have to compile the JavaScript engine.
  test.setTimeout(300_000);
  const daemon = await start({ settings: SETTINGS });
  await deployMany(page, daemon);
  await expect(page.getByText('This list omits 100 idle deployed types')).toBeVisible();
  await expect(page.locator('tbody tr')).toHaveCount(15);

  await page.getByRole('link', { name: 'Find one by name' }).click();
  await expect(page.locator('tbody tr')).toHaveCount(100);
  await expect(page.getByRole('row', { name: /acme.idle.001 deployed/ }).getByRole('cell').first()).toHaveText('idle');
  await filter(page, 'acme.idle.*');
  await expect(page.getByText('This list omits 99 idle deployed types')).toBeVisible();

  await filter(page, 'acme.sync');
  await expect(page.locator('.head')).toContainText('idle');
  await expect(page.getByRole('heading', { name: 'Newest version' })).toBeVisible();
  await expect(section(page, 'Grants')).toContainText('https://*');
  await daemon.enqueue({}, { type: 'acme.sync' });
  await expect(page.locator('.head')).toContainText('serving');
});

test('jobs are filtered by a pattern or by any name', async ({ page, start }) => {
  const daemon = await start();
  daemon.sql(`INSERT INTO jobs (type, status, completed_at)
    SELECT column1, 'completed', ${Date.now()} FROM (VALUES ('acme.a'), ('acme.b'), ('mail'))`);
  await page.goto(`${daemon.url}/#/jobs`);
  const rows = page.locator('tbody tr');
  await expect(rows).toHaveCount(3);
  await filter(page, 'acme.b');
  await expect(rows).toHaveText([/acme.b/]);
  await filter(page, 'acme.*');
  await expect(rows).toHaveCount(2);

  await page.getByRole('button', { name: 'Enqueue…' }).click();
  await expect(page.getByRole('dialog').getByLabel('Type')).toHaveValue('');
  await page.keyboard.press('Escape');
  await page.goBack();
  await expect(page.getByRole('combobox', { name: 'Type' })).toHaveValue('acme.b');
});

test('many schedules are shown a page at a time, and filtered by type', async ({ page, start }) => {
  const daemon = await start();
  daemon.sql(`${NAMES} INSERT INTO jobs__schedules (name, type, cron) SELECT name, name, '0 0 1 1 *' FROM names`);
  await page.goto(`${daemon.url}/#/schedules`);
  const rows = page.locator('tbody tr');
  await expect(rows).toHaveCount(100);
  await expect(page.getByText('Only the first 200 of these 299 schedules')).toBeVisible();
  await page.getByRole('button', { name: 'Show more' }).click();
  await expect(rows).toHaveCount(200);
  await filter(page, 'acme.idle.299');
  await expect(rows).toHaveText([/acme.idle.299/]);
});

test('a release is shown with its changes, and rolled back', async ({ page, start }) => {
  // The first deployment may have to compile the JavaScript engine.
  test.setTimeout(300_000);
  const daemon = await start({ settings: `${token('reader', ['read'])}\n${SETTINGS}` });
  daemon.token = 'admin';
  await daemon.put('/v1/types/acme.sync', { language: 'js', source: SOURCE, settings: { timeout: '1m' } });
  await daemon.put('/v1/types/acme.sync', { language: 'js', source: SOURCE, settings: { timeout: '2m' } });
  const rows = page.locator('tbody tr');
  const rollBack = page.getByRole('button', { name: 'Roll back…' });

  await page.goto(`${daemon.url}/#/releases`);
  await signIn(page, 'reader');
  await expect(rows).toContainText([/changed acme.sync .* settings.timeout/, /added acme.sync/]);
  await expect(rollBack).toHaveCount(0);
  await page.getByRole('button', { name: 'Sign out' }).click();
  await signIn(page, 'admin');

  await rollBack.last().click();
  await expect(page.getByText('roll that back first')).toBeVisible();
  await rollBack.first().click();
  await expect(page.getByRole('dialog')).toContainText('timeout 2m → 1m');
  await confirm(page, 'Roll back');
  await expect(rows).toContainText(['3 undoes 2', '2 rolled back', 'added acme.sync']);
  await expect(rollBack).toHaveCount(1);
});
