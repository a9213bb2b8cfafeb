import { expect, signIn, test, token } from './fixtures';

const ADMIN = token('admin', ['read', 'enqueue', 'operate', 'work']);

test('a token that is of no use gets a message, and a good one can sign out', async ({ page, start }) => {
  const daemon = await start({ settings: ADMIN + token('shop', ['enqueue']) + token('billing', ['read'], 'types = ["mail"]') });
  await page.goto(`${daemon.url}/#/daemons`);
  await expect(page.getByLabel('Token')).toBeVisible();
  await expect(page.getByRole('alert')).toHaveCount(0);
  const unknown = "doesn't recognise this token";
  const messages = { wrong: unknown, shop: "doesn't have the read role", 'adm…': unknown, billing: 'limited to specific job types' };
  for (const [secret, message] of Object.entries(messages)) {
    await signIn(page, secret);
    await expect(page.getByRole('alert')).toContainText(message);
  }
  await signIn(page, 'admin');
  await expect(page.getByRole('meter')).toBeVisible();
  await page.getByRole('button', { name: 'Sign out' }).click();
  await expect(page.getByLabel('Token')).toBeVisible();
  expect(await page.evaluate(() => sessionStorage.length)).toBe(0);
});

test('a revoked token leads back to the sign-in form', async ({ page, start }) => {
  const daemon = await start({ settings: ADMIN + token('ana', ['read']) });
  await page.goto(daemon.url);
  await signIn(page, 'ana');
  await expect(page.getByText('Live')).toBeVisible();
  daemon.configure(ADMIN);
  await expect(page.getByRole('alert')).toContainText('no longer valid');
});

const ENQUEUE = ['Enqueue…', 'Run again…'];
const OPERATE = [
  'Cancel all…', 'Cancel…', 'Delete all…', 'Delete…', 'Edit payload…', 'Pause', 'Pause all types…', 'Pause…',
  'Reschedule…', 'Resume', 'Retry', 'Retry 1…', 'Retry all…', 'Retry with edits…', 'Run now',
];

for (const [role, expected] of Object.entries({ read: [], enqueue: ENQUEUE, operate: OPERATE, signal: ['Send signal…'] })) {
  test(`the role ${role} shows only the buttons that it allows`, async ({ page, start }) => {
    const rest = '[jobs.sms]\nhandler = "external"\n[schedules.yearly]\ntype = "mail"\ncron = "0 0 1 1 *"';
    const daemon = await start({ settings: ADMIN + token('ana', [...new Set(['read', role])]) + rest });
    daemon.token = 'admin';
    const dead = await daemon.enqueue({}, { type: 'mail' });
    await daemon.post('/v1/work/fail', { lease: (await daemon.claim()).lease, error: 'bounced', retry: false });
    const scheduled = await daemon.enqueue({}, { type: 'mail', in: '1h' });
    await daemon.post('/v1/types/sms/pause', {});
    await page.goto(daemon.url);
    await signIn(page, 'ana');
    await expect(page.getByRole('button', { name: 'Sign out' })).toBeVisible();

    const found = new Set<string>();
    for (const path of ['/', '/jobs', '/dead', '/types', '/types?type=mail', '/schedules', '/releases', '/daemons', `/jobs/${dead}`, `/jobs/${scheduled}`]) {
      await page.goto(`${daemon.url}/#${path}`);
      await page.reload();
      await expect(page.locator('main h1')).toBeVisible();
      await expect(page.getByText('Loading…')).toHaveCount(0);
      // All but those that copy something or change the view.
      for (const name of await page.locator('main button:not(.plain, [aria-pressed]):visible').allTextContents()) found.add(name);
      if (role !== 'operate') await expect(page.getByRole('checkbox')).toHaveCount(0);
    }
    expect(found).toEqual(new Set(expected));
  });
}
