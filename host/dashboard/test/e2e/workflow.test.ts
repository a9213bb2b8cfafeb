import type { Page } from '@playwright/test';

import type { JobDetails } from '../../src/api/schema';
import type { Daemon } from './daemon';
import { confirm, expect, test } from './fixtures';

const CHECKOUT = `
export async function handle(order, ctx) {
  ctx.log.info('checking out')
  try {
    await ctx.step('card', () => { throw new Error('card declined') }, { tries: 1 })
  } catch {
    await ctx.step('invoice', () => 'sent')
  }
  await ctx.sleep('cool-off', '36h')
  ctx.log.info('asking')
  await Promise.race([ctx.waitForSignal('approve'), ctx.sleep('deadline', '3d')])
  ctx.log.info('approved')
}`;

function row(page: Page, name: string) {
  return page.locator('.step').filter({ has: page.getByRole('button', { name, exact: true }) });
}

/** Enqueues and claims a job, whose step `start` enqueues `count` jobs of the same type. */
async function withChildren(daemon: Daemon, count: number) {
  const id = await daemon.enqueue({}, { type: 'mail', priority: 1 });
  const { lease } = await daemon.claim();
  const ids = Array.from({ length: count }, () => crypto.randomUUID());
  await daemon.post('/v1/work/step/begin', { lease, name: 'start' });
  await daemon.post('/v1/work/step/finish', { lease, name: 'start', enqueue: ids.map((id) => ({ id, type: 'mail' })) });
  return { id, lease, ids };
}

test('a workflow that catches a failure, sleeps and races is one attempt', async ({ page, start }) => {
  // The daemon compiles the JavaScript engine first, unless it is cached.
  test.setTimeout(300_000);
  const daemon = await start({ scripts: { checkout: CHECKOUT } });
  await page.goto(`${daemon.url}/#/jobs/${await daemon.enqueue({}, { type: 'checkout' })}`);
  await expect(row(page, 'cool-off')).toContainText('Wakes in 35h');
  await expect(page.locator('.head')).toContainText('suspended');
  await expect(page.getByRole('heading', { name: /^Attempt/ })).toHaveText(['Attempt 1 waiting']);
  await expect(row(page, 'card')).toContainText('failed, caught');
  await expect(row(page, 'card')).toContainText('card declined');

  await page.getByRole('button', { name: 'Wake now' }).click();
  await expect(row(page, 'approve')).toContainText('Waiting for this signal');
  await page.getByRole('button', { name: 'Send signal…' }).click();
  await confirm(page, 'Send signal');
  await expect(page.getByRole('heading', { name: /^Attempt/ })).toHaveText(['Attempt 1 completed']);
  await expect(row(page, 'deadline')).toContainText('Lost the race to approve');
  await expect(page.locator('.timeline')).not.toContainText(/snoozed/i);
  await expect(page.locator('.times')).toHaveText(/^\d\S+ elapsed \d\S+ working$/);

  const messages = page.getByRole('log').locator('p > span:last-child').filter({ visible: true });
  const failure = /^step `card` failed: Error: card declined/;
  await expect(messages).toHaveText(['checking out', failure, 'asking', 'approved']);
  await page.getByText('2 lines repeated by a replay').click();
  await expect(messages).toHaveText(['checking out', failure, 'asking', 'checking out', 'asking', 'approved']);
});

test('a step in a backoff shows its error, and can be tried at once', async ({ page, start }) => {
  const daemon = await start();
  const id = await daemon.enqueue({}, { type: 'mail' });
  const { lease } = await daemon.claim();
  await daemon.post('/v1/work/step/begin', { lease, name: 'send' });
  await daemon.post('/v1/work/step/fail', { lease, name: 'send', failure: { message: 'no route' }, retry_in_ms: 36_000_000 });
  await daemon.post('/v1/work/step/wait-for-first', { lease, waits: [{ name: 'send', backoff: true }] });
  await page.goto(`${daemon.url}/#/jobs/${id}`);
  await expect(row(page, 'send')).toContainText('Next try in 9h');
  await expect(row(page, 'send')).toContainText('no route');
  await page.getByRole('button', { name: 'Wake now' }).click();
  expect((await daemon.claim()).id).toBe(id);
});

test('a snooze by the handler is shown as a snooze', async ({ page, start }) => {
  const daemon = await start();
  const id = await daemon.enqueue({}, { type: 'mail' });
  await daemon.post('/v1/work/snooze', { lease: (await daemon.claim()).lease, for_ms: 3_600_000 });
  await page.goto(`${daemon.url}/#/jobs/${id}`);
  await expect(page.getByRole('heading', { name: 'Attempt 1 snoozed' })).toBeVisible();
  await expect(page.getByRole('button', { name: 'Run now' })).toBeVisible();
  await expect(page.getByRole('button', { name: 'Wake now' })).toHaveCount(0);
});

test('one dead child among 120 marks its wait, and is listed first', async ({ page, start }) => {
  const daemon = await start();
  const { id, lease, ids } = await withChildren(daemon, 120);
  await daemon.post('/v1/work/step/wait-for-first', { lease, waits: [{ name: 'sent', ids }] });
  for (const _ of ids) {
    const child = await daemon.claim();
    if (child.id === ids[7]) await daemon.post('/v1/work/fail', { lease: child.lease, error: 'no mailbox', retry: false });
    else await daemon.post('/v1/work/complete', { lease: child.lease });
  }
  const resumed = await daemon.claim();
  await daemon.post('/v1/work/step/wait-for-first', { lease: resumed.lease, waits: [{ name: 'sent', ids }], reached: ['start'] });
  await daemon.post('/v1/work/fail', { lease: resumed.lease, error: 'a mail bounced', retry: false });

  await page.goto(`${daemon.url}/#/jobs/${id}`);
  await expect(page.locator('.summary')).toContainText('its wait sent found 1 job dead or cancelled');
  const wait = row(page, 'sent');
  await expect(wait).toHaveAttribute('data-tone', 'bad');
  await expect(wait.locator('.counts .state')).toHaveText(['1 dead', '119 completed']);
  await expect(wait.getByRole('listitem')).toHaveText([/no mailbox/]);
  await expect(page.getByText('Related jobs')).toHaveCount(0);
  await wait.getByRole('button', { name: 'Show the first 100 jobs' }).click();
  await expect(wait.getByRole('listitem')).toHaveCount(100);
  await wait.getByRole('link').first().click();
  await expect(page).toHaveURL(`${daemon.url}/#/jobs/${ids[7]}`);
});

for (const [isChecked, status] of [[false, 'pending'], [true, 'cancelled']] as const) {
  test(`a child that isn't awaited is ${status} if the option to cancel it is ${isChecked ? 'on' : 'off'}`, async ({ page, start }) => {
    const daemon = await start();
    const { id, lease, ids } = await withChildren(daemon, 1);
    await daemon.post('/v1/work/step/wait-for-first', { lease, waits: [{ name: 'nap', for_ms: 3_600_000 }] });
    await page.goto(`${daemon.url}/#/jobs/${id}`);
    await page.getByRole('button', { name: 'Cancel…' }).click();
    await page.getByLabel('Also cancel all unfinished jobs').setChecked(isChecked);
    await confirm(page, 'Cancel job');
    await expect(page.getByRole('heading', { name: 'Attempt 1 cancelled' })).toBeVisible();
    expect((await daemon.get<JobDetails>(`/v1/jobs/${ids[0]}`)).status).toBe(status);
  });
}

test('a dead job is sent a signal', async ({ page, daemon }) => {
  await page.goto(`/#/jobs/${await daemon.run({ then: 'fatal' })}`);
  await page.getByRole('button', { name: 'Send signal…' }).click();
  await page.getByRole('textbox', { name: 'Name' }).fill('paid');
  await confirm(page, 'Send signal');
  await expect(page.getByRole('list', { name: 'Signals' })).toContainText('paid');
});
