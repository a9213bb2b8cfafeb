import { expect, test } from './fixtures';

const MARKUP = '<img src=x onerror="document.title=\'owned\'"><script>document.title="owned"</script>';

test('markup in payloads, errors, tags and logs stays text', async ({ page, daemon }) => {
  const id = await daemon.run({ then: 'fatal', message: MARKUP }, { tags: { x: MARKUP }, group: MARKUP });
  for (const path of [`/jobs/${id}`, '/jobs', '/dead', '/']) {
    await page.goto(`/#${path}`);
    await page.reload();
    await expect(page.getByText('<img src=x').filter({ visible: true }).first()).toBeVisible();
    expect(await page.title()).toContain('jobq');
    await expect(page.locator('img')).toHaveCount(0);
  }
});

test('a payload of 1 MB is shown in part, and more on demand', async ({ page, daemon }) => {
  const id = await daemon.enqueue({ message: 'x'.repeat(1_000_000) }, { in: '1h' });
  await page.goto(`/#/jobs/${id}`);
  const payload = page.getByLabel('Payload', { exact: true });
  await expect(payload).toBeVisible();
  const length = async () => (await payload.textContent())?.length;
  expect(await length()).toBe(50_000);
  await page.getByRole('button', { name: 'Show more' }).click();
  await expect.poll(length).toBe(250_000);
});

test('of a long log the end is on the page', async ({ page, daemon }) => {
  const id = await daemon.run({});
  const lines = Array.from({ length: 10_000 }, (_, n) => ({
    attempt: 1, lease: 1, time: '2026-12-01T03:00:00.090Z', source: 'log', level: 'info', message: `line ${n}`,
  }));
  await page.route(/\/logs\?after=/, (route) => {
    const after = Number(new URL(route.request().url()).searchParams.get('after'));
    return route.fulfill({ json: { lines: lines.slice(after), next: lines.length } });
  });
  await page.goto(`/#/jobs/${id}`);
  const log = page.getByRole('log');
  await expect(log.getByText('line 9999')).toBeVisible();
  expect(await log.locator('p').count()).toBeLessThan(1_000);
  await log.getByRole('button', { name: /^Show earlier lines/ }).click();
  await expect(log.getByText('line 8000')).toBeAttached();
});

test('a malformed address shows a message', async ({ page }) => {
  await page.goto('/#/jobs/%E0%A4%A');
  await expect(page.getByText('Page not found')).toBeVisible();
});

test("long names don't widen the page on a phone", async ({ page, start }) => {
  const [type, long] = ['t'.repeat(60), 'x'.repeat(120)];
  const daemon = await start({ settings: `[jobs.${type}]\nhandler = "external"` });
  const id = await daemon.enqueue({}, { type, tags: { campaign: long } });
  await daemon.post(`/v1/jobs/${id}/cancel`, {});
  await page.setViewportSize({ width: 390, height: 800 });
  const lastToLoad = { '/': '.feed a', '/jobs': `option[value="${type}"]`, [`/jobs/${id}`]: '.facts', [`/types?type=${type}`]: '.figures' };
  for (const [path, selector] of Object.entries(lastToLoad)) {
    await page.goto(`${daemon.url}/#${path}`);
    await expect(page.locator(selector).first()).toBeAttached();
    await expect.poll(() => page.evaluate(() => document.documentElement.scrollWidth), path).toBe(390);
  }
});
