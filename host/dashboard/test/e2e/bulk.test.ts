import { confirm, expect, test } from './fixtures';

for (const [verb, done] of Object.entries({ Retry: 'retried', Cancel: 'cancelled', Delete: 'deleted' })) {
  test(`${verb} all changes only the jobs that it counted`, async ({ page, start }) => {
    const daemon = await start();
    const status = verb === 'Cancel' ? 'pending' : 'cancelled';
    const add = async (count: number) => {
      await daemon.enqueueMany(count, { type: 'mail' });
      if (status === 'cancelled') await daemon.post('/v1/jobs/cancel', { all: true });
    };
    await add(3);
    await page.goto(`${daemon.url}/#/jobs?status=${status}`);
    await page.getByRole('button', { name: `${verb} all…` }).click();
    await expect(page.getByRole('heading', { name: `${verb} 3 jobs?` })).toBeVisible();
    await add(50);
    await confirm(page, `${verb} 3 jobs`);
    await expect(page.getByText(`3 jobs ${done}`)).toBeVisible();
    expect(await daemon.count(`status=${status}`)).toBe(50);
  });
}

test('a bulk action keeps to the search, and reports counted jobs that no longer match', async ({ page, start }) => {
  const daemon = await start();
  for (const to of ['ana', 'ana', 'ana', 'ben']) await daemon.enqueue({ to }, { type: 'mail' });
  await page.goto(`${daemon.url}/#/jobs?waiting=due&search=%22ana`);
  await page.getByRole('button', { name: 'Delete all…' }).click();
  await expect(page.getByRole('dialog')).toContainText('contains "ana');
  await daemon.claim();
  await confirm(page, 'Delete 3 jobs');
  await expect(page.getByText('2 jobs deleted; 1 skipped: changed in the meantime')).toBeVisible();
  expect(await daemon.count('')).toBe(2);
});

test('deleting by tag says which matching jobs it leaves', async ({ page, start }) => {
  const daemon = await start();
  for (let index = 0; index < 3; index++) await daemon.enqueue({}, { type: 'mail', tags: { customer: '7' } });
  await daemon.post('/v1/work/complete', { lease: (await daemon.claim()).lease });
  await page.goto(`${daemon.url}/#/jobs?tag=customer%3D7`);
  await page.getByRole('button', { name: 'Delete all…' }).click();
  await expect(page.getByRole('dialog')).toContainText("Other matching jobs won't be deleted: 2 pending.");
  await confirm(page, 'Delete 1 job');
  await expect(page.getByText('1 job deleted')).toBeVisible();
  expect(await daemon.count('')).toBe(2);
});

test('errors that differ in a value are one group, of which only the counted jobs are retried', async ({ page, start }) => {
  const daemon = await start();
  const bounce = async (name: string) => {
    await daemon.enqueue({}, { type: 'mail' });
    await daemon.post('/v1/work/fail', { lease: (await daemon.claim()).lease, error: `${name}@example.com has no mailbox`, retry: false });
  };
  for (const name of ['ana', 'ben', 'chen']) await bounce(name);
  await page.goto(`${daemon.url}/#/dead`);
  await expect(page.locator('tbody tr')).toContainText(['… has no mailbox']);
  await page.getByRole('link', { name: 'mail', exact: true }).click();
  await expect(page.locator('.jobs tbody tr')).toHaveCount(3);
  await page.goBack();
  await page.getByRole('button', { name: 'Retry 3…' }).click();
  await expect(page.getByRole('dialog')).toBeVisible();
  await bounce('dara');
  await confirm(page, 'Retry 3 jobs');
  await expect(page.getByText('3 jobs retried')).toBeVisible();
  expect(await daemon.count('status=dead')).toBe(1);
});

test('a selection counts only the jobs that the action applies to', async ({ page, daemon }) => {
  for (const then of ['ok', 'ok', 'fatal']) await daemon.run({ then }, { group: 'selected' });
  await page.goto('/#/jobs?group=selected');
  const boxes = page.getByRole('checkbox', { name: /^Select flaky/ });
  await boxes.nth(0).check();
  await boxes.nth(1).check();
  await expect(page.locator('.bulk button')).toHaveText(['Clear', 'Retry 1…', 'Delete 2…']);
  await page.getByRole('button', { name: 'Delete 2…' }).click();
  await confirm(page, 'Delete 2 jobs');
  await expect(page.getByText('2 jobs deleted')).toBeVisible();
  expect(await daemon.count('group=selected')).toBe(1);
});

test('a selected job that leaves the list leaves the selection', async ({ page, start }) => {
  const daemon = await start();
  await daemon.enqueueMany(3, { type: 'mail' });
  await page.goto(`${daemon.url}/#/jobs?status=pending`);
  await page.getByRole('checkbox', { name: 'Select all rows' }).check();
  await daemon.claim();
  await page.getByRole('button', { name: 'Cancel 2…' }).click();
  await confirm(page, 'Cancel 2 jobs');
  await expect(page.getByText('2 jobs cancelled')).toBeVisible();
  expect(await daemon.count('status=running')).toBe(1);
});

test('a period means the same to a bulk action as to the list', async ({ page, start }) => {
  const daemon = await start();
  daemon.sql(`INSERT INTO jobs (type, created_at) VALUES ('mail', 1000), ('mail', 2000)`);
  await daemon.enqueue({}, { type: 'mail' });
  await daemon.post('/v1/jobs/cancel', { all: true });
  for (const [query, jobs] of Object.entries({ 'since=1h': '1 job', 'since=1h&status=cancelled': '3 jobs' })) {
    await page.goto(`${daemon.url}/#/jobs?${query}`);
    await expect(page.locator('.bulk').getByText(jobs)).toBeVisible();
    await page.getByRole('button', { name: 'Delete all…' }).click();
    await expect(page.getByRole('dialog').getByRole('heading')).toHaveText(`Delete ${jobs}?`);
  }
});

test('a job that is retried while its deletion is being confirmed is kept', async ({ page, start }) => {
  const daemon = await start();
  const id = await daemon.enqueue({}, { type: 'mail' });
  await daemon.post(`/v1/jobs/${id}/cancel`, {});
  await page.goto(`${daemon.url}/#/jobs`);
  await page.getByRole('checkbox', { name: 'Select all rows' }).check();
  await page.getByRole('button', { name: 'Delete 1…' }).click();
  await daemon.post(`/v1/jobs/${id}/retry`, {});
  await confirm(page, 'Delete 1 job');
  await expect(page.getByRole('dialog')).toContainText('is now pending');

  await daemon.post(`/v1/jobs/${id}/cancel`, {});
  await page.goto(`${daemon.url}/#/jobs/${id}`);
  await page.getByRole('button', { name: 'Delete…' }).click();
  await daemon.post(`/v1/jobs/${id}/retry`, {});
  await confirm(page, 'Delete job');
  await expect(page.getByRole('dialog')).toContainText('is now pending');
  expect(await daemon.count('status=pending')).toBe(1);
});

test('a job that is retried just before its deletion reaches the daemon is kept', async ({ page, start }) => {
  const daemon = await start();
  const id = await daemon.enqueue({}, { type: 'mail' });
  await daemon.post(`/v1/jobs/${id}/cancel`, {});
  await page.route(`**/v1/jobs/${id}*`, async (route) => {
    if (route.request().method() === 'DELETE') await daemon.post(`/v1/jobs/${id}/retry`, {});
    await route.continue();
  });
  await page.goto(`${daemon.url}/#/jobs/${id}`);
  await page.getByRole('button', { name: 'Delete…' }).click();
  await confirm(page, 'Delete job');
  await expect(page.getByRole('dialog')).toContainText('is now pending');
  expect(await daemon.count('status=pending')).toBe(1);
});

test('the second click of a double click confirms nothing', async ({ page, start }) => {
  const daemon = await start();
  await daemon.enqueueMany(3, { type: 'mail' });
  await page.goto(`${daemon.url}/#/jobs?status=pending`);
  await page.getByRole('button', { name: 'Delete all…' }).click();
  // On a phone, this button opens right under the finger.
  const button = page.getByRole('button', { name: 'Delete 3 jobs' });
  await button.hover();
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await daemon.claim();
  await button.click();
  await expect(page.getByText('2 jobs deleted; 1 skipped')).toBeVisible();
});

test('an error is reported even if its dialog was closed meanwhile', async ({ page, start }) => {
  const daemon = await start();
  await daemon.enqueue({}, { type: 'mail' });
  await page.goto(`${daemon.url}/#/jobs?status=pending`);
  await page.getByRole('button', { name: 'Cancel all…' }).click();
  await expect(page.getByRole('dialog')).toBeVisible();
  await page.route('**/v1/jobs/cancel', async (route) => {
    await confirm(page, 'Back');
    await route.abort();
  });
  await confirm(page, 'Cancel 1 job');
  await expect(page.locator('.toast')).toContainText("The daemon isn't responding");
});

test("a slow count doesn't replace the dialog that was opened meanwhile", async ({ page, start }) => {
  const daemon = await start();
  await daemon.enqueue({}, { type: 'mail' });
  await page.goto(`${daemon.url}/#/jobs?status=pending`);
  await page.route('**/v1/jobs/delete', async (route) => {
    await page.getByRole('button', { name: 'Cancel all…' }).click();
    await expect(page.getByRole('dialog')).toBeVisible();
    await route.continue();
  });
  const slow = page.locator('.bulk button', { hasText: 'Delete all…' });
  await slow.click();
  await expect(page.getByRole('dialog')).toBeVisible();
  await expect(slow).toHaveAttribute('aria-busy', 'false');
  await expect(page.getByRole('dialog').getByRole('heading')).toHaveText('Cancel 1 job?');
});

test('a group leads to exactly its jobs', async ({ page, start }) => {
  const daemon = await start();
  await daemon.enqueueMany(3, { type: 'mail' });
  for (const order of ['the cart', 17, 18]) {
    await daemon.post('/v1/work/fail', { lease: (await daemon.claim()).lease, error: `invalid order:\n  no  items in ${order}`, retry: false });
  }
  await page.goto(`${daemon.url}/#/dead`);
  await page.locator('tbody tr', { hasText: 'items in …' }).getByRole('link', { name: 'mail', exact: true }).click();
  await expect(page.locator('.jobs tbody tr')).toHaveCount(2);
});
