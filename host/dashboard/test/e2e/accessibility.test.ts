import { createRequire } from 'node:module';

import type { AxeResults } from 'axe-core';

import type { Daemon } from './daemon';
import { expect, test } from './fixtures';

const axe = createRequire(import.meta.url).resolve('axe-core/axe.min.js');

async function screens(daemon: Daemon): Promise<string[]> {
  const dead = await daemon.run({ then: 'fatal' }, { tags: { customer: '42' }, key: 'k' });
  const done = await daemon.run({});
  const running = await daemon.enqueue({ then: 'sleep', ms: 100_000 }, { group: 'axe' });
  const stepped = await daemon.enqueue({ to: 'ana@example.com' }, { type: 'mail', priority: 100 });
  const { lease } = await daemon.claim();
  await daemon.post('/v1/work/step/begin', { lease, name: 'render' });
  await daemon.post('/v1/work/step/finish', { lease, name: 'render', value: 'x'.repeat(500) });
  const child = crypto.randomUUID();
  await daemon.post('/v1/work/step/begin', { lease, name: 'start' });
  await daemon.post('/v1/work/step/finish', { lease, name: 'start', enqueue: [{ id: child, type: 'flaky', payload: { then: 'fatal' } }] });
  await daemon.get(`/v1/jobs/${child}?wait=60s`);
  await daemon.post('/v1/work/step/wait-for-first', { lease, waits: [{ name: 'sent', ids: [child] }] });
  await daemon.post('/v1/work/complete', { lease, enqueue: [{ type: 'flaky' }] });
  const jobs = [dead, done, running, stepped].map((id) => `/jobs/${id}`);
  return ['/', '/jobs?search=ana', '/dead', '/types', '/types?type=flaky', '/schedules', '/releases', '/daemons', ...jobs];
}

for (const colorScheme of ['light', 'dark'] as const) {
  for (const width of [360, 1440]) {
    test(`no serious finding of axe, ${colorScheme}, ${width} px`, async ({ browser, daemon }) => {
      test.setTimeout(180_000);
      // The policy of the page would keep axe out.
      const context = await browser.newContext({ baseURL: daemon.url, colorScheme, viewport: { width, height: 900 }, bypassCSP: true });
      const page = await context.newPage();
      for (const path of await screens(daemon)) {
        await page.goto(`/#${path}`);
        await page.reload();
        await expect(page.locator('main h1')).toBeAttached();
        await expect(page.getByText('Loading…')).toHaveCount(0);
        await page.addScriptTag({ path: axe });
        const { violations } = await page.evaluate<AxeResults>('axe.run()');
        const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
        const found = serious.map(({ id, nodes }) => `${id}: ${nodes.map((node) => node.html).join(' ')}`);
        expect(found, path).toEqual([]);
        const overflow = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
        expect(overflow, `${path} is wider than the window`).toBeLessThanOrEqual(0);
      }
      await context.close();
      await daemon.post('/v1/jobs/cancel', { filter: { group: 'axe' } });
    });
  }
}
