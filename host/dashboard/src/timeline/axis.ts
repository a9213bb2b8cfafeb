/**
 * The time axis of a job's timeline.
 *
 * A sleep of three days would make the work around it invisible, so long idle gaps are compressed logarithmically. A gap is
 * compressed only beyond the length of the longest work, so it is never drawn shorter than work that took less time.
 */

/** In milliseconds since 1970. */
export interface Interval {
  start: number;
  end: number;
}

/** `left` and `width` are fractions of the axis. */
export interface Span {
  left: number;
  width: number;
}

interface Segment extends Interval, Span {
  isCompressed: boolean;
}

/** Consecutive segments, within each of which time is linear. */
export type Axis = Segment[];

/** A label of the axis. */
export interface Tick {
  position: number;
  /** Since the start of the axis. */
  offset_ms: number;
}

/** A gap is drawn to scale up to this multiple of the longest work, and always up to `MIN_LIMIT_MS`. */
const LIMIT_FACTOR = 2;
const MIN_LIMIT_MS = 20;
/** How much a compressed gap grows when it lasts ten times as long, as a share of the longest gap that is drawn to scale. */
const GROWTH = 0.5;
/** The share of the axis that a label needs. */
const TICK_SPACING = 0.22;

/** `busy` may overlap and be in any order. An empty interval marks an instant at which a bar starts or ends. */
export function axisOf(busy: Interval[]): Axis {
  const stretches = union(busy);
  const limit = Math.max(MIN_LIMIT_MS, ...stretches.map(({ start, end }) => LIMIT_FACTOR * (end - start)));
  const segments: Segment[] = [];
  let total = 0;
  const add = (start: number, end: number) => {
    const isCompressed = end - start > limit;
    const width = isCompressed ? limit * (1 + GROWTH * Math.log10((end - start) / limit)) : end - start;
    segments.push({ start, end, isCompressed, left: total, width });
    total += width;
  };
  for (const { start, end } of stretches) {
    const previous = segments.at(-1);
    if (previous) add(previous.end, start);
    add(start, end);
  }
  const scale = total > 0 ? 1 / total : 0;
  return segments.map((segment) => ({ ...segment, left: segment.left * scale, width: segment.width * scale }));
}

function union(intervals: Interval[]): Interval[] {
  const merged: Interval[] = [];
  for (const { start, end } of intervals.toSorted((a, b) => a.start - b.start)) {
    const last = merged.at(-1);
    if (last && start <= last.end) last.end = Math.max(last.end, end);
    else merged.push({ start, end });
  }
  return merged;
}

export function spanOf(axis: Axis, { start, end }: Interval): Span {
  const left = positionOf(axis, start);
  return { left, width: positionOf(axis, end) - left };
}

function positionOf(axis: Axis, time: number): number {
  const segment = axis.findLast(({ start }) => start <= time);
  if (!segment) return 0;
  const { start, end, left, width } = segment;
  return time >= end ? left + width : left + (width * (time - start)) / (end - start);
}

/** Labels both ends, and between them the ends of compressed gaps that have room. An axis without such gaps is labelled in the middle. */
export function ticksOf(axis: Axis): Tick[] {
  const start = axis[0]?.start ?? 0;
  const end = axis.at(-1)?.end ?? 0;
  if (start === end) return [];
  const gaps = axis.filter((segment) => segment.isCompressed);
  const times = gaps.length > 0 ? gaps.map((gap) => gap.end) : [(start + end) / 2];
  const ticks = [{ position: 0, offset_ms: 0 }];
  let previous = 0;
  for (const time of times) {
    const position = positionOf(axis, time);
    if (position - previous < TICK_SPACING || 1 - position < TICK_SPACING) continue;
    ticks.push({ position, offset_ms: time - start });
    previous = position;
  }
  return [...ticks, { position: 1, offset_ms: end - start }];
}
