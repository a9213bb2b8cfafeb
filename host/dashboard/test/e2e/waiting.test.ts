import { randomUUID } from 'node:crypto';

import type { Daemon } from './daemon';
import { confirm, expect, test } from './fixtures';

/** Adds a job that waits for the signal `approved`, and returns its id. */
async function awaitingApproval(daemon: Daemon, timeout_ms?: number): Promise<string> {
  const id = await daemon.enqueue({}, { type: 'mail' });
  await daemon.post('/v1/work/step/wait-for-first', { lease: (await daemon.claim()).lease, waits: [{ name: 'approved', timeout_ms }] });
  return id;
}

test('a job says which signal it waits for, and is sent it', async ({ page, start }) => {
  const daemon = await start();
  await page.goto(`${daemon.url}/#/jobs/${await awaitingApproval(daemon, 3.5 * 86_400_000)}`);
  await expect(page.locator('.summary')).toContainText(/waiting for the signal approved until \d{4}-/);
  await expect(page.locator('.step')).toContainText('Waiting for this signal (times out in 3d)');
  await expect(page.getByRole('button', { name: /^(Run|Wake) now$/ })).toHaveCount(0);

  await page.getByRole('button', { name: 'Send signal…' }).click();
  await expect(page.getByRole('textbox', { name: 'Name' })).toHaveValue('approved');
  const value = page.getByRole('textbox', { name: 'Value' });
  await value.fill('{"by":');
  await confirm(page, 'Send signal');
  await expect(page.getByRole('alert')).toContainText('The value is not valid JSON');
  const json = '{"by":"<b>ana</b>","limit":12345678901234567891}';
  await value.fill(json);
  await confirm(page, 'Send signal');
  await expect(page.getByRole('list', { name: 'Signals' })).toContainText(json);

  const { lease } = await daemon.claim();
  expect(await daemon.post('/v1/work/step/wait-for-first', { lease, waits: [{ name: 'approved' }] })).toMatchObject({ suspended: false, value: json });
  await expect(page.locator('.step code')).toContainText(json);
});

test('a duplicate and a refused signal are reported', async ({ page, start }) => {
  const daemon = await start();
  const id = await awaitingApproval(daemon);
  await page.goto(`${daemon.url}/#/jobs/${id}`);
  await expect(page.locator('.step')).toContainText('no timeout');
  await expect(page.getByRole('heading', { name: 'Due' })).toHaveCount(0);
  await page.getByRole('button', { name: 'Send signal…' }).click();
  await daemon.post('/v1/signals', { id, name: 'approved' });
  await confirm(page, 'Send signal');
  await expect(page.getByRole('alert')).toContainText('has already received the signal approved');
  await page.getByRole('textbox', { name: 'Value' }).fill('"no"');
  await confirm(page, 'Send signal');
  await expect(page.getByRole('alert')).toContainText('with another value');
  await daemon.post(`/v1/jobs/${id}/cancel`, {});
  await confirm(page, 'Send signal');
  await expect(page.getByRole('alert')).toContainText('cancelled');
});

test('a job links the children that it waits for, and is cancelled with them', async ({ page, start }) => {
  const daemon = await start();
  const id = await daemon.enqueue({}, { type: 'mail' });
  const { lease } = await daemon.claim();
  const ids = [randomUUID(), randomUUID()];
  await daemon.post('/v1/work/step/begin', { lease, name: 'spawn' });
  await daemon.post('/v1/work/step/finish', { lease, name: 'spawn', enqueue: ids.map((id) => ({ id, type: 'mail' })) });
  await daemon.post('/v1/work/step/wait-for-first', { lease, waits: [{ name: 'sent', ids }] });
  await daemon.post(`/v1/jobs/${ids[0]}/cancel`, {});

  await page.goto(`${daemon.url}/#/jobs/${id}`);
  const children = page.getByRole('list', { name: 'Jobs of sent' }).getByRole('listitem');
  await expect(page.getByText('Waiting for 1 of 2 jobs', { exact: true })).toBeVisible();
  await expect(children.filter({ hasText: 'pending' }).getByRole('link')).toHaveAttribute('href', `#/jobs/${ids[1]}`);
  await page.getByRole('button', { name: 'Cancel…' }).click();
  await expect(page.getByRole('dialog')).toContainText('child jobs that it is waiting for are cancelled too');
  await confirm(page, 'Cancel job');
  await expect(children.getByText('cancelled', { exact: true })).toHaveCount(2);
});
