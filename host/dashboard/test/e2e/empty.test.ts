import { expect, test } from './fixtures';

test('an empty queue shows how to enqueue the first job', async ({ page, start }) => {
  const { url } = await start({ plugins: ['flaky'] });
  await page.goto(url);
  await expect(page.getByRole('heading', { name: 'waiting for its first job' })).toBeVisible();
  await expect(page.getByText("jobq enqueue flaky '{}'")).toBeVisible();
  await page.goto(`${url}/#/jobs`);
  await expect(page.getByText('No jobs yet')).toBeVisible();
  await page.goto(`${url}/#/dead`);
  await expect(page.getByText('No dead jobs')).toBeVisible();
});
