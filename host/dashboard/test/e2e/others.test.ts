import { expect, test } from './fixtures';

test('a type shows its plugin, and is paused and resumed', async ({ page, daemon }) => {
  await daemon.run({});
  await page.goto('/#/types');
  await page.getByRole('link', { name: 'flaky' }).click();
  await expect(page.getByRole('heading', { name: 'flaky' })).toBeVisible();
  await expect(page.getByRole('heading', { name: 'Grants' })).toBeVisible();
  await page.getByRole('button', { name: 'Pause…' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByRole('combobox').selectOption('2 hours');
  await dialog.getByLabel('Reason').fill('the customer asked for it');
  await dialog.getByRole('button', { name: 'Pause' }).click();
  await expect(page.getByText('Paused flaky')).toBeVisible();
  await page.getByRole('button', { name: 'Resume' }).click();
  await expect(page.getByText('Resumed flaky')).toBeVisible();
});

test('a job shows where its time went, and its type how close it came to its limits', async ({ page, daemon }) => {
  await page.goto(`/#/jobs/${await daemon.run({})}`);
  await expect(page.locator('.timeline')).toContainText(/computed .+ · waited /);
  await page.goto('/#/types?type=flaky');
  const peaks = page.locator('section', { has: page.getByRole('heading', { name: /^Most used by one attempt/ }) });
  await expect(peaks).toContainText(/Time.+ of 2m.*Fuel.+ of 1T.*Memory.+ of 128 MiB/, { timeout: 60_000 });
});

test('a schedule is run now, paused and resumed', async ({ page }) => {
  await page.goto('/#/schedules');
  const row = page.getByRole('row', { name: /nightly/ });
  await expect(row).toContainText('30 2 * * *');
  await row.getByRole('button', { name: 'Run now' }).click();
  await expect(page.getByText(/^Enqueued job/)).toBeVisible();
  await expect(row.getByRole('link', { name: 'completed' })).toBeVisible();
  await row.getByRole('button', { name: 'Pause' }).click();
  await expect(row.getByRole('cell', { name: 'paused' })).toBeVisible();
  await row.getByRole('button', { name: 'Resume' }).click();
  await expect(row.getByRole('cell', { name: 'active' })).toBeVisible();
});

test('daemons show their slots', async ({ page }) => {
  await page.goto('/#/daemons');
  await expect(page.getByRole('meter')).toBeVisible();
  await expect(page.getByRole('cell', { name: /\/ 5$/ })).toBeVisible();
});

test('a daemon is paused and resumed', async ({ page, daemon }) => {
  await page.goto('/#/daemons');
  await page.getByRole('button', { name: 'Pause…' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Pause' }).click();
  await expect(page.getByText('paused', { exact: true })).toBeVisible();
  const id = await daemon.enqueue({});
  expect(await daemon.get(`/v1/jobs/${id}?wait=2s`)).toMatchObject({ status: 'pending' });
  await page.getByRole('button', { name: 'Resume' }).click();
  expect(await daemon.get(`/v1/jobs/${id}?wait=60s`)).toMatchObject({ status: 'completed' });
});

test('external workers are listed', async ({ page, start }) => {
  const daemon = await start();
  await page.goto(`${daemon.url}/#/daemons`);
  await expect(page.getByText('No workers have connected')).toBeVisible();
  await daemon.enqueue({}, { type: 'mail' });
  await daemon.claim();
  await expect(page.getByRole('row', { name: /web-1/ }).getByRole('cell')).toHaveText(['1', /ago|now/, 'mail']);
});

test('a schedule whose jobs die is shown as failing', async ({ page, start }) => {
  const daemon = await start({ settings: '[schedules.digest]\ntype = "mail"\ncron = "0 0 1 1 *"' });
  await page.goto(`${daemon.url}/#/schedules`);
  const row = page.getByRole('row', { name: /digest/ });
  await row.getByRole('button', { name: 'Run now' }).click();
  await daemon.post('/v1/work/fail', { lease: (await daemon.claim()).lease, error: 'no recipients', retry: false });
  await expect(row.getByRole('cell', { name: 'failing' })).toBeVisible();
  await row.getByRole('link', { name: 'digest' }).click();
  await expect(page.locator('.jobs tbody tr')).toContainText(['no recipients']);
});

test('a type that is paused with all others offers to resume them all', async ({ page, start }) => {
  const daemon = await start();
  await daemon.post('/v1/types/*/pause', {});
  await page.goto(`${daemon.url}/#/types?type=mail`);
  await page.getByRole('button', { name: 'Resume all types' }).click();
  await expect(page.getByRole('button', { name: 'Pause…' })).toBeVisible();
});

test('everything can be reached by keyboard', async ({ page, daemon }) => {
  const older = await daemon.run({}, { group: 'keys' });
  await daemon.run({}, { group: 'keys' });
  await page.goto('/');
  await page.getByRole('navigation', { name: 'Screens' }).waitFor();
  await page.keyboard.press('?');
  await expect(page.getByRole('dialog')).toContainText('Next or previous row');
  await page.keyboard.press('Escape');
  await expect(page.getByRole('dialog')).toBeHidden();
  await page.keyboard.press('/');
  await expect(page.getByRole('searchbox')).toBeFocused();
  await page.keyboard.type('group:keys');
  await page.keyboard.press('Enter');
  await expect(page.locator('tbody tr')).toHaveCount(2);
  await page.keyboard.press('Escape');
  await page.keyboard.press('j');
  await page.keyboard.press('j');
  await page.keyboard.press('Enter');
  await expect(page).toHaveURL(`/#/jobs/${older}`);
  await page.keyboard.press('g');
  await page.keyboard.press('t');
  await expect(page).toHaveURL('/#/types');
});

test('the theme is kept', async ({ page }) => {
  await page.goto('/');
  await page.getByLabel('Theme').selectOption('dark');
  await page.reload();
  await expect(page.locator('html')).toHaveAttribute('data-theme', 'dark');
  await page.getByLabel('Theme').selectOption('system');
});

test('the page says when the daemon is gone, and goes on when it is back', async ({ page, daemon }) => {
  await page.goto('/#/jobs');
  await expect(page.getByText('Live')).toBeVisible();
  await daemon.stop();
  await expect(page.getByText("The daemon isn't responding.")).toBeVisible();
  await daemon.start();
  await expect(page.getByText("The daemon isn't responding.")).toBeHidden();
  await expect(page.getByText('Live')).toBeVisible();
});

test('without the event stream the page polls', async ({ page, daemon }) => {
  await page.route('/v1/events', (route) => route.abort());
  await page.goto('/#/jobs?group=polled');
  await expect(page.getByText('Polling')).toBeVisible();
  await expect(page.getByText('No matching jobs')).toBeVisible();
  await daemon.run({}, { group: 'polled' });
  await expect(page.locator('tbody tr')).toHaveCount(1);
});
