import { expect, test } from '@playwright/test';

import { type Observed, alerts } from '../../src/alerts';
import type { DeadGroup, Plugin, ScheduleRow, Status, TypeRow } from '../../src/api/schema';

const now = Date.parse('2026-12-01T03:00:00.000Z');
const ago = (ms: number) => new Date(now - ms).toISOString();
const MINUTE = 60_000;

const daemon = { worker: 'web-1', pid: 1, started_at: ago(1e8), seen_at: ago(500), slots: 8, busy: 2, paused_at: null, settings_problems: [] };
const status = { pending: 0, failed: 0, paused: [], daemons: [daemon] } as unknown as Status;
const type = (rest: Partial<TypeRow> = {}) =>
  ({ type: 'webhook', pending: 3, failed: 0, stuck: 0, dead: 1, running: 0, max_running: null, error_rate: 0, digest: 'aa', ...rest }) as TypeRow;
const plugin = (rest: Partial<Plugin>) => ({ type: 'webhook', state: 'serving', digest: 'aa', versions: [], ...rest }) as Plugin;
const group = (ms: number) => ({ type: 'webhook', error: 'refused', count: 14, last_at: ago(ms) }) as DeadGroup;
const schedule = (statuses: string[], rest: Partial<ScheduleRow> = {}) =>
  ({ name: 'sync', type: 'webhook', recent: statuses.map((status) => ({ status })), ...rest }) as ScheduleRow;

/** The alerts where everything but `rest` is healthy. */
const found = (rest: Partial<Observed>) => alerts({ status, types: [type()], plugins: [], schedules: [], dead: [], now, ...rest });
const lines = (rest: Partial<Observed>) => found(rest).map(({ severity, text }) => `${severity}: ${text}`);

test('a healthy queue has no alerts', () => {
  expect(found({ types: [type({ error_rate: 0.02, oldest_due: ago(2_000) })] })).toEqual([]);
});

test('a missing or silent daemon is reported', () => {
  expect(found({ status: { ...status, daemons: [], pending: 12 } })).toMatchObject([
    { text: 'No daemon is running, 12 jobs waiting', command: 'jobq run' },
  ]);
  expect(lines({ status: { ...status, daemons: [{ ...daemon, seen_at: ago(MINUTE) }] } })).toEqual(['bad: Last seen 1m ago']);
});

test('settings that are not in effect are reported with the reason', () => {
  const settings_problems = [
    { remedy: 'restart', type: null, message: '`queue.table` has changed' },
    { remedy: 'fix', type: 'mail', message: 'type `mail` is out of service' },
  ];
  expect(found({ status: { ...status, daemons: [{ ...daemon, settings_problems }] } })).toMatchObject([
    { severity: 'bad', text: 'Settings were rejected', detail: 'type `mail` is out of service', also: ['Settings need a restart'] },
  ]);
});

test('a type with many problems has one alert, which mentions them all', () => {
  const pause = { type: 'webhook', paused_at: ago(MINUTE), resume_at: null, reason: null };
  const all = found({
    status: { ...status, paused: [pause] },
    types: [type({ error_rate: 0.7, pause })],
    dead: [group(MINUTE), group(2 * MINUTE)],
    schedules: [schedule(['dead'])],
  });
  expect(all).toMatchObject([{ subject: 'webhook', text: '28 jobs died with 2 different errors, most recently 1m ago', pause, group: undefined }]);
  expect(all[0]?.also).toHaveLength(3);
});

test('a broken plugin is an outage, unless its previous version still serves', () => {
  const broken = plugin({ state: 'broken', digest: null });
  expect(lines({ plugins: [broken, broken], types: [type({ unserved: 'its plugin is broken' })] })).toEqual([
    'bad: The plugin is broken, 3 jobs waiting',
  ]);
  expect(lines({ plugins: [plugin({ state: 'refused' })] })).toEqual(['warn: The plugin file is refused; version aa is still serving']);
});

test('an idle deployed type is no outage', () => {
  const plugins = [plugin({ type: 'acme.*', digest: null })];
  const idle = type({ type: 'acme.sync', deployed: true, pending: 0 });
  expect(lines({ plugins, types: [idle] })).toEqual([]);
});

test("a schedule's alert links to the schedules of its type, even if the type isn't listed", () => {
  expect(found({ schedules: [schedule(['dead'], { type: 'acme.sync' })] })).toMatchObject([
    { subject: 'acme.sync', href: '#/schedules?type=acme.sync' },
  ]);
});

test('daemons that serve different versions are named, unless one is just swapping', () => {
  const first = plugin({ worker: 'web-1', since: ago(9 * MINUTE) });
  const other = { ...first, digest: 'bb', worker: 'web-2' };
  expect(found({ plugins: [first, other, first] })).toMatchObject([{ text: 'Daemons are serving 2 different versions', detail: 'aa on web-1; bb on web-2' }]);
  expect(found({ plugins: [first, { ...other, since: ago(1_000) }] })).toEqual([]);
});

test('dead jobs matter less as they age', () => {
  expect([3, 120, 48 * 60].map((minutes) => found({ dead: [group(minutes * MINUTE)] })[0]?.severity)).toEqual(['bad', 'warn', undefined]);
});

test('the most severe alert comes first', () => {
  const types = [type({ type: 'a', error_rate: 0.2 }), type({ type: 'b', error_rate: 0.7 }), type({ type: 'c', error_rate: 0.05 })];
  expect(found({ types }).map(({ subject }) => subject)).toEqual(['b', 'a']);
});

test('failures that retries have fixed are no outage', () => {
  expect(lines({ types: [type({ error_rate: 0.5, dead: 0 })] })).toEqual(['warn: 50% of attempts failed in the last hour']);
});

test('a pause says when it began and ends', () => {
  const pause = { type: 'webhook', paused_at: ago(180 * MINUTE), resume_at: ago(-30 * MINUTE), reason: 'OPS-1' };
  expect(found({ status: { ...status, paused: [pause] }, types: [type({ pause, oldest_due: ago(9 * MINUTE) })] })).toMatchObject([
    { text: 'Paused 3h ago, resumes in 30m, 3 jobs waiting', detail: 'OPS-1', also: [] },
  ]);
});

test('stuck jobs are reported with a link to them', () => {
  expect(found({ types: [type({ stuck: 2 })] })).toMatchObject([
    { text: "2 jobs stuck on code that doesn't fit the history", href: '#/jobs?status=failed&type=webhook&waiting=stuck' },
  ]);
});

test('a long wait names its cause', () => {
  const waited = { oldest_due: ago(12 * MINUTE) };
  const start = 'warn: A job has been due for 12m';
  expect(lines({ types: [type({ ...waited, max_running: 4, running: 4 })] })).toEqual([`${start}: at the concurrency limit of 4`]);
  expect(lines({ types: [type({ ...waited, rate: '100/1m', starts_left: 0 })] })).toEqual([`${start}: at the rate limit of 100/1m`]);
  expect(lines({ status: { ...status, daemons: [{ ...daemon, busy: 8 }] }, types: [type(waited)] })).toEqual([`${start}: all slots are busy`]);
});

test('a schedule is failing until one of its jobs completes', () => {
  expect(lines({ schedules: [schedule(['running', 'dead', 'dead', 'completed', 'dead'])] })).toEqual([
    'warn: Schedule sync is failing',
  ]);
  expect(lines({ schedules: [schedule(['completed', 'dead'])] })).toEqual([]);
  expect(lines({ schedules: [schedule([], { error: 'no such zone' })] })).toEqual(['bad: Schedule sync is invalid']);
});
