import type { JobDetails } from '../../src/api/schema';
import { confirm, expect, test } from './fixtures';

const BIG = '12345678901234567891';

test.use({ timezoneId: 'Asia/Tokyo', permissions: ['clipboard-read', 'clipboard-write'] });

test('a dead job shows its error and its attempts, and is retried', async ({ page, daemon }) => {
  const id = await daemon.run({ then: 'panic', message: 'index 7 out of range' }, { max_attempts: 1 });
  await page.goto(`/#/jobs/${id}`);
  await expect(page.getByLabel('Error', { exact: true })).toContainText('index 7 out of range');
  await expect(page.getByRole('heading', { name: 'Attempt 1 trapped' })).toBeVisible();
  await page.getByRole('button', { name: 'Retry', exact: true }).click();
  await expect(page.getByText('1 job retried')).toBeVisible();
  await expect(page.getByRole('heading', { name: /^Retried by/ })).toBeVisible();
});

test('a failed job says when it runs again', async ({ page, daemon }) => {
  const id = await daemon.enqueue({ fail_times: 1 });
  await page.goto(`/#/jobs/${id}`);
  await expect(page.locator('.summary')).toContainText(/retr/i);
  await expect(page.getByRole('heading', { name: 'Next attempt' })).toBeVisible();
  await page.getByRole('button', { name: 'Retry', exact: true }).click();
  await expect(page.getByLabel('Result', { exact: true })).toContainText('completed on purpose');
});

test('a running job shows its progress live and is cancelled', async ({ page, daemon }) => {
  const id = await daemon.enqueue({ then: 'sleep', ms: 100_000 });
  await page.goto(`/#/jobs/${id}`);
  await expect(page.getByRole('progressbar')).toBeVisible();
  await expect(page.getByRole('heading', { name: 'Attempt 1 running' })).toBeVisible();
  await page.getByRole('button', { name: 'Cancel…' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Cancel job' }).click();
  await expect(page.locator('.head').getByText('cancelled')).toBeVisible();
});

test('the log has what the handler said', async ({ page, daemon }) => {
  const id = await daemon.enqueue({ fail_times: 1 });
  await page.goto(`/#/jobs/${id}`);
  await expect(page.getByRole('log')).toContainText('attempt 1 fails because `fail_times` is 1');
});

test('the payload of a waiting job is edited', async ({ page, daemon }) => {
  const id = await daemon.enqueue({ message: 'old' }, { in: '1h' });
  await page.goto(`/#/jobs/${id}`);
  await page.getByRole('button', { name: 'Edit payload…' }).click();
  const field = page.getByRole('textbox', { name: 'Payload' });
  await field.fill('{"message":');
  await page.getByRole('button', { name: 'Save payload' }).click();
  await expect(page.getByRole('alert')).toContainText('The payload is not valid JSON');
  await field.fill('{"message": "new", "id": 12345678901234567891}');
  await page.getByRole('button', { name: 'Save payload' }).click();
  await expect(page.getByRole('dialog')).toBeHidden();
  await expect(page.getByLabel('Payload', { exact: true })).toContainText('12345678901234567891');
});

test('a dead job is retried with another payload', async ({ page, daemon }) => {
  const id = await daemon.run({ then: 'fatal' });
  await page.goto(`/#/jobs/${id}`);
  await page.getByRole('button', { name: 'Retry with edits…' }).click();
  await page.getByRole('textbox', { name: 'Payload' }).fill('{"message": "corrected"}');
  await page.getByRole('button', { name: 'Retry 1 job' }).click();
  await expect(page.getByLabel('Result', { exact: true })).toContainText('corrected');
});

test('a job is deleted', async ({ page, daemon }) => {
  const id = await daemon.run({});
  await page.goto(`/#/jobs/${id}`);
  await page.getByRole('button', { name: 'Delete…' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Delete job' }).click();
  await expect(page).toHaveURL(/\/jobs$/);
  await page.goto(`/#/jobs/${id}`);
  await expect(page.getByRole('alert')).toContainText('No job has the id');
});

test('a job is copied as a command line and as a request', async ({ page, daemon }) => {
  const id = await daemon.run({ message: "it's" }, { priority: 3 });
  const copied = () => page.evaluate(() => navigator.clipboard.readText());
  await page.goto(`/#/jobs/${id}`);
  await page.getByText('Copy', { exact: true }).click();
  await page.getByRole('button', { name: 'As command line' }).click();
  await expect.poll(copied).toBe(`jobq enqueue flaky '{"message":"it'\\''s"}' --priority 3`);
  await page.getByText('Copy', { exact: true }).click();
  await page.getByRole('button', { name: 'As curl' }).click();
  await expect.poll(copied).toContain(`curl ${daemon.url}/v1/jobs`);
});

test('parents and children lead to each other', async ({ page, daemon }) => {
  const parent = await daemon.enqueue({}, { in: '1h' });
  const child = await daemon.enqueue({}, { after: [parent] });
  await page.goto(`/#/jobs/${child}`);
  await expect(page.locator('.summary')).toContainText(/waiting for job/);
  await page.locator('.relatives a').click();
  await expect(page).toHaveURL(`/#/jobs/${parent}`);
  await expect(page.getByText('Dependents')).toBeVisible();
});

test('attempts and steps form a timeline, with values, the worker and related jobs', async ({ page, start }) => {
  const daemon = await start();
  const id = await daemon.enqueue({}, { type: 'mail' });
  let { lease } = await daemon.claim();
  await daemon.post('/v1/work/step/begin', { lease, name: 'render' });
  await daemon.post('/v1/work/step/finish', `{"lease": "${lease}", "name": "render", "value": {"invoice":${BIG}}}`);
  await daemon.post('/v1/work/fail', { lease, error: 'greylisted', retry_in_ms: 0 });
  ({ lease } = await daemon.claim());
  await daemon.post('/v1/work/step/begin', { lease, name: 'send', reached: ['render'] });
  await daemon.post('/v1/work/step/finish', { lease, name: 'send', value: 'queued' });
  await daemon.post('/v1/work/complete', { lease, reached: ['render'], enqueue: [{ type: 'mail' }] });

  await page.goto(`${daemon.url}/#/jobs/${id}`);
  const timeline = page.locator('.timeline > ol');
  await expect(timeline.getByRole('heading')).toHaveText(['Created', 'Attempt 1 failed', `render{"invoice":${BIG}}`, 'Attempt 2 completed', 'send"queued"']);
  await expect(timeline.getByText(/^on web-1 · /)).toHaveCount(2);
  const lefts = await timeline.locator('.track .whole').evaluateAll((bars) => bars.map((bar) => bar.getBoundingClientRect().left));
  expect(lefts).toEqual(lefts.toSorted((a, b) => a - b));
  expect(lefts[2]).toBeGreaterThan(lefts[1]!);
  await timeline.getByRole('button', { name: 'render' }).click();
  await expect(page.getByLabel('Value of render', { exact: true })).toContainText(`"invoice": ${BIG}`);

  await page.getByRole('list', { name: 'Follow-ups' }).getByRole('link').click();
  await page.getByRole('list', { name: 'Enqueued by' }).getByRole('link').click();
  await expect(page).toHaveURL(`${daemon.url}/#/jobs/${id}`);
});

test('a job is retried from a step', async ({ page, start }) => {
  const daemon = await start();
  const id = await daemon.enqueue({}, { type: 'mail' });
  const { lease } = await daemon.claim();
  await daemon.post('/v1/work/step/begin', { lease, name: 'send' });
  await daemon.post('/v1/work/step/finish', { lease, name: 'send', value: 'bounced' });
  await daemon.post('/v1/work/fail', { lease, error: 'no mailbox', retry: false });
  await page.goto(`${daemon.url}/#/jobs/${id}`);
  await page.getByRole('button', { name: 'send', exact: true }).click();
  await page.getByRole('button', { name: 'Retry from here…' }).click();
  await confirm(page, 'Retry 1 job');
  await expect(page.getByText('1 job retried')).toBeVisible();
  expect(await daemon.get(`/v1/jobs/${id}`)).toMatchObject({ status: 'pending', steps: [] });
});

test('a scheduled job is rescheduled in the time zone of the browser, and run now', async ({ page, daemon }) => {
  const id = await daemon.enqueue({}, { in: '1h' });
  await page.goto(`/#/jobs/${id}`);
  await page.getByRole('button', { name: 'Reschedule…' }).click();
  await page.getByLabel('Start').selectOption('At a specific time…');
  await page.getByLabel('Time (Asia/Tokyo)').fill('2099-01-01T09:00');
  await confirm(page, 'Reschedule');
  await expect(page.getByText('Rescheduled for 2099-01-01 09:00:00')).toBeVisible();
  expect(await daemon.get(`/v1/jobs/${id}`)).toMatchObject({ scheduled_at: '2099-01-01T00:00:00.000Z' });
  await page.getByRole('button', { name: 'Run now' }).click();
  await expect(page.getByRole('heading', { name: 'Attempt 1 completed' })).toBeVisible();
});

test('a job is enqueued from a form and run again, with every digit', async ({ page, start }) => {
  const daemon = await start();
  const payload = `{"account":  ${BIG}, "amount": 1.10}`;
  await page.goto(`${daemon.url}/#/jobs`);
  await page.getByRole('button', { name: 'Enqueue…' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Type').fill('mial');
  await dialog.getByLabel('Payload').fill(payload);
  await dialog.getByLabel('Tags').fill('customer=42');
  await confirm(page, 'Enqueue');
  await expect(dialog.getByRole('alert')).toContainText('mial');
  await dialog.getByLabel('Type').fill('mail');
  await confirm(page, 'Enqueue');
  await expect(page.getByLabel('Payload', { exact: true }).and(page.locator('pre'))).toContainText(BIG);

  const first = await daemon.claim();
  await daemon.post('/v1/work/complete', { lease: first.lease });
  await page.getByRole('button', { name: 'Run again…' }).click();
  await confirm(page, 'Run again');
  const second = await daemon.claim();
  await expect(page).toHaveURL(`${daemon.url}/#/jobs/${second.id}`);
  expect(second.id).not.toBe(first.id);
  for (const job of [first, second]) expect(job).toMatchObject({ payload, tags: { customer: '42' } });
});

test('running a job again enqueues one copy, even if a response is lost', async ({ page, daemon }) => {
  const id = await daemon.run({}, { group: 'lost' });
  await page.goto(`/#/jobs/${id}`);
  await page.route('/v1/jobs', (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await page.getByRole('button', { name: 'Run again…' }).click();
  await confirm(page, 'Run again');
  await expect(page.getByRole('dialog').getByRole('alert')).toBeVisible();
  await confirm(page, 'Run again');
  await expect(page.getByText('Enqueued job')).toBeVisible();
  expect(await daemon.count('group=lost')).toBe(2);
});

test('running a job again says so if its unique key prevents it', async ({ page, daemon }) => {
  const id = await daemon.run({}, { key: 'once', unique_for: '1h' });
  await page.goto(`/#/jobs/${id}`);
  await page.getByRole('button', { name: 'Run again…' }).click();
  await confirm(page, 'Run again');
  await expect(page.getByText('Nothing was enqueued')).toBeVisible();
});

test('opening and saving a payload keeps its large integers', async ({ page, daemon }) => {
  const { id } = await daemon.post<{ id: string }>('/v1/jobs', `{"type": "mail", "in": "1h", "payload": [${BIG}]}`);
  await page.goto(`/#/jobs/${id}`);
  await page.getByRole('button', { name: 'Edit payload…' }).click();
  await confirm(page, 'Save payload');
  await expect(page.getByText('Payload saved')).toBeVisible();
  expect((await daemon.get<JobDetails>(`/v1/jobs/${id}`)).payload).toContain(BIG);
  await page.getByRole('button', { name: 'Copy the payload' }).click();
  await expect.poll(() => page.evaluate(() => navigator.clipboard.readText())).toContain(BIG);
});
