import { expect, test } from '@playwright/test';

import { age, bytes, duration, percent, plural, relative, shortCount, shortId, shortTime } from '../../src/format';

test('durations have two units at most', () => {
  expect([0, 850, 1_240, 12_400, 185_000, 7_500_000, 273_600_000].map(duration)).toEqual([
    '0ms', '850ms', '1.2s', '12s', '3m 5s', '2h 5m', '3d 4h',
  ]);
  expect(duration(3_600_000)).toBe('1h');
});

test('ages have one unit', () => {
  expect([200, 59_999, 60_000, 3_600_000, 172_800_000].map(age)).toEqual(['0s', '59s', '1m', '1h', '2d']);
});

test('instants are relative to now, in both directions', () => {
  const now = Date.parse('2026-12-01T03:00:00.000Z');
  expect(relative('2026-12-01T02:59:48.000Z', now)).toBe('12s ago');
  expect(relative('2026-12-01T04:00:00.000Z', now)).toBe('in 1h');
  expect(relative('2026-12-01T03:00:00.400Z', now)).toBe('now');
});

test('large numbers are shortened without rounding up', () => {
  expect([9_999, 12_345, 999_999, 1_234_567, 1e12].map(shortCount)).toEqual(['9,999', '12.3k', '999k', '1.2M', '1T']);
});

test('small shares are not shown as none', () => {
  expect([0, 0.004, 0.13, 1].map(percent)).toEqual(['0%', '0.4%', '13%', '100%']);
});

test('sizes and counted nouns', () => {
  expect([512, 1_536, 134_217_728].map(bytes)).toEqual(['512 B', '1.5 KiB', '128 MiB']);
  expect([plural(1, 'job'), plural(1_200, 'job')]).toEqual(['1 job', '1,200 jobs']);
});

test('only ids with a random end are shortened', () => {
  expect(shortId('0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10')).toBe('…8c2d4e10');
  for (const id of ['invoice-100200-reminder', 'c232ab00-9414-11ec-b3c8-9f6bdeced846']) expect(shortId(id)).toBe(id);
});

test('a time on another day has its date', () => {
  const now = new Date(2026, 11, 1, 23).getTime();
  expect([1, 2].map((day) => shortTime(new Date(2026, 11, day, 4).toISOString(), now))).toEqual(['04:00:00', '12-02 04:00']);
});
