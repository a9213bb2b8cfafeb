import type { Plugins } from '../../src/api/schema';
import { confirm, expect, test } from './fixtures';

test('a type has one alert, from which its dead jobs can be retried', async ({ page, start }) => {
  const daemon = await start({ plugins: ['flaky'] });
  await page.goto(daemon.url);
  await expect(page.getByText('Live')).toBeVisible();
  for (const customer of [42, 43]) await daemon.run({ then: 'fatal', message: `no customer ${customer}` });
  const alerts = page.getByRole('list', { name: 'Alerts' }).getByRole('listitem');
  await expect(alerts).toHaveText([/flaky 2 jobs died.*no customer 43 · 100% of attempts failed/]);
  await expect(page.locator('.feed').getByText('no customer 43')).toBeVisible();
  await alerts.getByRole('button', { name: 'Retry 2…' }).click();
  await confirm(page, 'Retry 2 jobs');
  await expect(page.getByText('2 jobs retried')).toBeVisible();
});

test('a pause is shown with its reason and can be ended', async ({ page, start }) => {
  const daemon = await start();
  await daemon.post('/v1/types/mail/pause', { reason: 'OPS-4211' });
  await page.goto(daemon.url);
  const alert = page.getByRole('listitem').filter({ hasText: 'mail Paused' });
  await expect(alert).toContainText('OPS-4211');
  await alert.getByRole('button', { name: 'Resume' }).click();
  await expect(alert).toBeHidden();
});

test('charts show other periods', async ({ page, daemon }) => {
  await daemon.run({});
  await page.goto('/');
  await expect(page.getByRole('img', { name: /^Attempts per minute/ })).toBeVisible();
  await page.getByRole('button', { name: '24h' }).click();
  await expect(page.getByRole('heading', { name: 'Last 24 hours' })).toBeVisible();
  await expect(page).toHaveURL('/#/?range=24h');
});

test('a backlog appears in the chart of queue depth', async ({ page, start }) => {
  test.slow();
  const daemon = await start();
  await daemon.enqueueMany(37, { type: 'mail' });
  await page.goto(daemon.url);
  await expect(page.getByRole('img', { name: /^Queue depth.*peak 37/ })).toBeVisible({ timeout: 120_000 });
});

test('deployments are marked in the charts, and a type shows its versions', async ({ page, start }) => {
  test.slow();
  const daemon = await start();
  const serving = async () => (await daemon.get<Plugins>('/v1/plugins')).plugins.find(({ type }) => type === 'flaky')?.digest?.slice(0, 12);
  const deploy = async (file: string) => {
    const before = await serving();
    daemon.deploy('flaky', file);
    await expect.poll(async () => ((await serving()) ?? before) !== before, { timeout: 120_000 }).toBe(true);
    return (await serving())!;
  };
  const first = await deploy('tests/support/guests/noop.wasm');
  await daemon.run({});
  const second = await deploy('plugins/flaky.wasm');

  await page.goto(daemon.url);
  await expect(page.getByRole('list', { name: 'Deployments' }).getByRole('listitem')).toContainText([`deployed ${second}`, `deployed ${first}`]);
  await page.getByRole('navigation').getByRole('link', { name: 'Types' }).click();
  const row = page.getByRole('row', { name: /flaky/ });
  await expect(row).toContainText(second);

  await row.getByRole('link').click();
  await expect(page.locator('.versions li')).toContainText([second, first]);
});

for (const [direction, skew_ms] of Object.entries({ ahead: 7_200_000, behind: -7_200_000 })) {
  test(`a browser clock that is ${direction} changes nothing`, async ({ page, start }) => {
    const daemon = await start();
    const id = await daemon.enqueue({}, { type: 'mail', in: '90m' });
    await page.clock.setSystemTime(Date.now() + skew_ms);
    await page.goto(daemon.url);
    await expect(page.getByText('Nothing needs attention')).toBeVisible();
    await page.goto(`${daemon.url}/#/daemons`);
    await expect(page.locator('tbody time').first()).toHaveText(/^(now|\d+s ago)$/);
    await page.goto(`${daemon.url}/#/jobs`);
    await expect(page.getByRole('cell', { name: 'in 1h', exact: true })).toBeVisible();
    await page.goto(`${daemon.url}/#/jobs/${id}`);
    await page.getByRole('button', { name: 'Run now' }).click();
    expect((await daemon.claim()).id).toBe(id);
  });
}

test("the overview gives no all-clear if it can't load part of the queue's state", async ({ page, start }) => {
  const daemon = await start();
  await daemon.enqueue({}, { type: 'mail', in: '1h' });
  await page.route('**/v1/dead', (route) => route.fulfill({ status: 500 }));
  await page.goto(daemon.url);
  await expect(page.getByRole('list', { name: 'Alerts' }).getByRole('listitem')).toHaveText([/Some alerts may be missing.*500/]);
});
