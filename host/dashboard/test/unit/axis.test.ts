import { expect, test } from '@playwright/test';

import { type Interval, axisOf, spanOf, ticksOf } from '../../src/timeline/axis';

const DAY = 86_400_000;
const between = (start: number, end: number): Interval => ({ start, end });

test('work and short gaps are to scale', () => {
  const axis = axisOf([between(300, 400), between(0, 200), between(50, 100)]);
  expect(spanOf(axis, between(50, 100))).toEqual({ left: 0.125, width: 0.125 });
  expect(axis.some((segment) => segment.isCompressed)).toBe(false);
  expect(ticksOf(axis).map((tick) => tick.offset_ms)).toEqual([0, 200, 400]);
});

test('a long gap is compressed, and leaves room for the work', () => {
  const axis = axisOf([between(0, 80), between(3 * DAY, 3 * DAY + 40)]);
  expect(axis.map((segment) => segment.isCompressed)).toEqual([false, true, false]);
  const first = spanOf(axis, between(0, 80));
  const second = spanOf(axis, between(3 * DAY, 3 * DAY + 40));
  expect(first.width).toBeGreaterThan(0.05);
  expect(second.width).toBeCloseTo(first.width / 2);
  expect(second.left + second.width).toBeCloseTo(1);
});

test('whatever took longer is drawn longer', () => {
  const lengths = [1, 15, 80, 170, 17_000, 3_600_000, 14 * DAY];
  for (const work of lengths) {
    const busy = [between(0, work)];
    const gaps = lengths.map((length) => {
      const start = busy.at(-1)!.end;
      busy.push(between(start + length, start + length));
      return between(start, start + length);
    });
    const axis = axisOf(busy);
    const byLength = [busy[0]!, ...gaps.filter((gap) => gap.end - gap.start !== work)].sort((a, b) => a.end - a.start - (b.end - b.start));
    const widths = byLength.map((interval) => spanOf(axis, interval).width);
    expect(widths, `${work} ms of work`).toEqual(widths.toSorted((a, b) => a - b));
  }
});

test('the labels of a hundred gaps have room', () => {
  const ticks = ticksOf(axisOf(Array.from({ length: 101 }, (_, day) => between(day * DAY, day * DAY))));
  expect(ticks.map((tick) => Math.round(tick.offset_ms / DAY / 25))).toEqual([0, 1, 2, 3, 4]);
});

test('an axis without a length has no labels, and puts bars at its start', () => {
  for (const axis of [axisOf([]), axisOf([between(5, 5)])]) {
    expect(ticksOf(axis)).toEqual([]);
    expect(spanOf(axis, between(5, 5))).toEqual({ left: 0, width: 0 });
  }
});
