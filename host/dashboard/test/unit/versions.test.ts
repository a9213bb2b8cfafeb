import { expect, test } from '@playwright/test';

import type { Plugin, TypeRow } from '../../src/api/schema';
import { pluginsOf, versionsOf } from '../../src/versions';

const row = { type: 'acme.eu.a', deployed: true, digest: 'aa' } as TypeRow;
const plugin = (type: string, rest: Partial<Plugin> = {}) =>
  ({ type, worker: 'web-1', state: 'serving', digest: null, versions: [], ...rest }) as Plugin;
const isIdle = (plugins: Plugin[]) => versionsOf(row, plugins).isIdle;

test("each daemon's own report on a deployed type comes before its longest matching pattern", () => {
  const longest = plugin('acme.eu.*');
  const loaded = plugin('acme.eu.a', { worker: 'web-2', digest: 'aa' });
  const all = [plugin('*'), plugin('acme.*'), longest, plugin('acme.east.*'), plugin('acme.eu.*', { worker: 'web-2' }), loaded];
  expect(pluginsOf(row, all)).toEqual([loaded, longest]);
});

test("a pattern doesn't stand for a type that isn't deployed", () => {
  expect(pluginsOf({ ...row, deployed: false }, [plugin('*')])).toEqual([]);
});

test('a deployed type is idle if daemons would load it, and none has', () => {
  expect(isIdle([plugin('acme.*')])).toBe(true);
  expect(isIdle([plugin('other.*')])).toBe(false);
  expect(isIdle([plugin('acme.*', { state: 'held' })])).toBe(false);
  expect(isIdle([plugin('acme.*'), plugin('acme.eu.a', { digest: 'aa' })])).toBe(false);
  expect(isIdle([plugin('acme.*'), plugin('acme.eu.a', { state: 'broken' })])).toBe(false);
});
