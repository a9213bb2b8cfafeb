import { expect, search, test } from './fixtures';

test('filters live in the address bar', async ({ page, daemon }) => {
  await daemon.run({ then: 'fatal', message: 'the disk is full' }, { tags: { customer: 'filtered' } });
  await daemon.run({}, { tags: { customer: 'filtered' } });
  await page.goto('/#/jobs');
  const rows = page.locator('tbody tr');
  await search(page, 'tag:customer=filtered');
  await expect(rows).toHaveCount(2);
  await search(page, 'disk is full');
  await expect(rows).toHaveCount(1);
  await page.reload();
  await expect(rows).toHaveCount(1);
  await page.getByRole('button', { name: 'Remove Contains disk is full' }).click();
  await expect(rows).toHaveCount(2);
  await page.getByRole('link', { name: 'Dead', exact: false }).and(page.locator('.tabs a')).click();
  await expect(rows).toHaveCount(1);
  await expect(page).toHaveURL('/#/jobs?status=dead&tag=customer%3Dfiltered');
});

test('new jobs are announced and move nothing', async ({ page, daemon }) => {
  const first = await daemon.run({}, { group: 'announced' });
  await page.goto('/#/jobs?group=announced');
  const rows = page.locator('tbody tr');
  await expect(rows).toHaveCount(1);
  await daemon.run({}, { group: 'announced' });
  await daemon.run({}, { group: 'announced' });
  await expect(page.getByRole('button', { name: '2 new – refresh' })).toBeVisible();
  await expect(rows).toHaveCount(1);
  await page.keyboard.press('u');
  await expect(rows).toHaveCount(3);
  await expect(rows.last().getByRole('link')).toHaveAttribute('href', `#/jobs/${first}`);
});

test('a customer is found from the overview, by payload, by tag and by a UUID in the payload', async ({ page, daemon }) => {
  const account = '7c9e6679-7425-40de-944b-e07fc1f90ae7';
  const payload = `{"n":98765432109876543211,"to":"Zoe@example.com","account":"${account}"}`;
  const body = `{"type": "mail", "in": "1h", "payload": ${payload}, "tags": {"shop": "lisbon"}}`;
  const { id } = await daemon.post<{ id: string }>('/v1/jobs', body);
  for (const text of ['zoe@example.com', 'lisbon', account, '98765432109876543211']) {
    await page.goto('/#/');
    await expect(page.getByRole('heading', { name: 'Overview' })).toBeVisible();
    await search(page, text);
    await expect(page.locator('.jobs tbody').getByRole('link')).toHaveAttribute('href', `#/jobs/${id}`);
    await expect(page.locator('mark:visible')).toHaveText(text, { ignoreCase: true });
    await expect(page.getByText(/^Searched [\d,]+ jobs?\. There are no older jobs/)).toBeVisible();
  }
  await search(page, id);
  await expect(page).toHaveURL(`/#/jobs/${id}`);
});

test('a search that stops early says how far it got, and continues', async ({ page, daemon }) => {
  for (const n of [1, 2, 3]) await daemon.enqueue({ to: `bounded-${n}` }, { type: 'mail', in: '1h' });
  // The daemon's bound is a time. A small limit makes it stop at the same job on every machine.
  await page.route(/\/v1\/jobs\?search/, (route) => route.continue({ url: route.request().url().replace(/limit=\d+/, 'limit=2') }));
  await page.goto('/#/jobs?search=bounded');
  await expect(page.getByText(/^Searched [\d,]+ jobs, back to \d{4}-/)).toBeVisible();
  await expect(page.getByText('2 jobs or more')).toBeVisible();
  await page.getByRole('button', { name: 'Search older jobs' }).click();
  await expect(page.locator('tbody tr')).toHaveCount(3);
  await expect(page.getByText('There are no older jobs')).toBeVisible();
});

test('an unknown term is an error, in the search field and in the address', async ({ page, daemon }) => {
  await daemon.run({});
  await page.goto('/#/jobs');
  await search(page, 'status:faild');
  await expect(page.getByRole('alert')).toContainText('faild is not a status. Use one or more of: pending');
  await expect(page).toHaveURL('/#/jobs');
  const messages = { 'status=faild': 'faild', 'stauts=dead': 'stauts is not a filter', 'since=yesteryear': 'yesteryear' };
  for (const [query, message] of Object.entries(messages)) {
    await page.goto(`/#/jobs?${query}`);
    // The search field clears its own alert after the page has rendered. With a list, this waits until only one is left.
    await expect(page.getByRole('alert')).toHaveText([new RegExp(message)]);
    await expect(page.locator('tbody tr')).toHaveCount(0);
    await expect(page.getByRole('button', { name: 'Delete all…' })).toHaveCount(0);
  }
});

test('due, scheduled and blocked jobs are told apart', async ({ page, start }) => {
  const daemon = await start();
  const due = await daemon.enqueue({}, { type: 'mail' });
  await daemon.enqueue({}, { type: 'mail', in: '1h' });
  await daemon.enqueue({}, { type: 'mail', after: [due] });
  await page.goto(`${daemon.url}/#/jobs?status=pending`);
  const states = page.locator('tbody .state:visible');
  await expect(states).toHaveText(['blocked', 'scheduled', 'due']);
  for (const state of ['Due', 'Scheduled', 'Blocked']) {
    await page.getByRole('button', { name: state }).click();
    await expect(states).toHaveText([state.toLowerCase()]);
  }
});

test('jobs of one batch have different short ids, which can be searched for', async ({ page, daemon }) => {
  await daemon.enqueueMany(20, { type: 'mail', group: 'batch', in: '1h' });
  await page.goto('/#/jobs?group=batch');
  const ids = page.locator('.short-id');
  await expect(ids).toHaveCount(20);
  const shown = await ids.allTextContents();
  expect(new Set(shown).size).toBe(20);
  await search(page, shown[7]!);
  await expect(ids).toHaveText([shown[7]!]);
});

test('Back restores the loaded pages and the position', async ({ page, daemon }) => {
  await daemon.enqueueMany(120, { type: 'mail', group: 'long', in: '1h' });
  await page.goto('/#/jobs?group=long');
  const rows = page.locator('tbody tr');
  await expect(rows).toHaveCount(50);
  await page.getByRole('button', { name: 'Show more' }).click();
  await expect(rows).toHaveCount(100);
  const link = rows.nth(70).getByRole('link');
  await link.scrollIntoViewIfNeeded();
  const position = () => page.evaluate(() => scrollY);
  const before = await position();
  await link.click();
  await expect(page.getByRole('heading', { name: 'Timeline' })).toBeVisible();
  expect(await position()).toBe(0);
  await page.goBack();
  await expect(rows).toHaveCount(100);
  await expect.poll(position).toBe(before);
});

test('rows stay current when more than a page of jobs has arrived above them', async ({ page, start }) => {
  const daemon = await start();
  await daemon.enqueue({}, { type: 'mail' });
  await page.goto(`${daemon.url}/#/jobs`);
  const states = page.locator('tbody .state:visible');
  await expect(states).toHaveText(['due']);
  await daemon.enqueueMany(120, { type: 'mail', in: '1h' });
  await daemon.post('/v1/work/complete', { lease: (await daemon.claim()).lease });
  await expect(states).toHaveText(['completed']);
  await expect(page.getByRole('button', { name: '50+ new – refresh' })).toBeVisible();
  await expect(page.locator('.bulk').getByText('121 jobs')).toBeVisible();
});
