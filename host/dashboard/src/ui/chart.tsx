/** A chart over time. Colours and text sizes come from the stylesheet, so that it follows the theme. */

import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';

import { duration, localTime } from '../format';
import { theme } from '../theme';

export interface Series {
  label: string;
  /** The class of its swatch in the legend, whose colour the line takes. */
  tone: string;
  values: (number | null)[];
  /** Numbers that add up, drawn as bars instead of a line. */
  bars?: boolean;
  /** What is drawn instead of the values, so that bars stack. */
  drawn?: (number | null)[];
}

export interface Axis {
  /** The start of each bucket, in seconds since 1970. */
  times: number[];
  step_s: number;
  /** The times at which to draw a vertical line, in seconds since 1970. */
  markers: number[];
}

interface Props {
  title: string;
  axis: Axis;
  series: Series[];
  format: (value: number) => string;
  /** The message shown instead of an empty chart. */
  empty: string;
}

const HEIGHT = 150;

/** Distances between ticks. Job counts and milliseconds are integers. */
const WHOLE_STEPS = Array.from({ length: 13 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat();

/** The same for durations, which read best in whole seconds, minutes, hours or days. */
const TIME_STEPS = [
  ...WHOLE_STEPS.filter((step) => step <= 10_000),
  ...[0.5, 1, 2, 5, 10, 30].map((minutes) => minutes * 60_000),
  ...[1, 2, 6, 12].map((hours) => hours * 3_600_000),
  ...WHOLE_STEPS.map((days) => days * 86_400_000),
];

export function Chart({ title, axis, series, format, empty }: Props) {
  const { times } = axis;
  const host = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const latest = useRef({ axis, series });
  latest.current = { axis, series };
  const shape = series.map((one) => one.label).join();
  const isEmpty = !series.some((one) => one.values.some((value) => value !== null && value > 0));
  const chosen = theme.value;
  /** The time under the pointer, whose values the legend shows. */
  const pointed = useSignal<number | null>(null);
  const index = pointed.value;
  const valueOf = (one: Series) => show(index === null ? overall(one) : one.values[index], format);

  useEffect(() => {
    const element = host.current;
    if (!element || isEmpty) return;
    const draw = () => {
      plot.current?.destroy();
      const hooks: uPlot.Hooks.Arrays = {
        setCursor: [({ cursor }) => { pointed.value = cursor.idx ?? null; }],
        draw: [(drawn) => drawMarkers(drawn, latest.current.axis.markers)],
      };
      plot.current = new uPlot({ ...options(element, latest.current.series, format), hooks }, dataOf(latest.current), element);
    };
    draw();
    const resized = new ResizeObserver(() => plot.current?.setSize({ width: element.clientWidth, height: HEIGHT }));
    resized.observe(element);
    const system = matchMedia('(prefers-color-scheme: dark)');
    system.addEventListener('change', draw);
    return () => {
      resized.disconnect();
      system.removeEventListener('change', draw);
      plot.current?.destroy();
      plot.current = null;
    };
  }, [shape, isEmpty, chosen, format]);

  useEffect(() => {
    plot.current?.setData(dataOf({ axis, series }));
  }, [axis, series]);

  return (
    <figure class="chart">
      <figcaption>
        <h3>{title}</h3>
        {index !== null && times[index] !== undefined && <time>{localTime(times[index] * 1_000).slice(5, 16)}</time>}
        <ul class="legend">
          {series.map((one) => (
            <li key={one.label}>
              <i class={`swatch ${one.tone}`} />
              {one.label} <b>{valueOf(one)}</b>
            </li>
          ))}
        </ul>
      </figcaption>
      {isEmpty ? <p class="nothing">{empty}</p> : <div ref={host} class="plot" role="img" aria-label={spoken(title, series, format)} />}
    </figure>
  );
}

/** Each value is drawn in the middle of its bucket, so that a marker falls within the right bar. */
function dataOf({ axis, series }: Pick<Props, 'axis' | 'series'>): uPlot.AlignedData {
  return [axis.times.map((time) => time + axis.step_s / 2), ...series.map((one) => one.drawn ?? one.values)];
}

/** The sum of bars, the latest value of a line. */
function overall({ bars, values }: Series): number | null | undefined {
  return bars ? values.reduce<number>((sum, value) => sum + (value ?? 0), 0) : values.findLast((value) => value !== null);
}

function show(value: number | null | undefined, format: Props['format']): string {
  return value === undefined || value === null ? '–' : format(value);
}

/** The chart's description for screen readers. */
function spoken(title: string, series: Series[], format: Props['format']): string {
  const parts = series.map((one) => {
    const highest = Math.max(0, ...one.values.map((value) => value ?? 0));
    return `${one.label}: ${one.bars ? 'total' : 'latest'} ${show(overall(one), format)}, peak ${format(highest)}`;
  });
  return `${title}. ${parts.join('. ')}`;
}

/** Draws dotted lines in the colour that the stylesheet gives the plot's outline. */
function drawMarkers(plot: uPlot, markers: number[]): void {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.lineWidth = 1.5 * devicePixelRatio;
  ctx.strokeStyle = getComputedStyle(plot.root).outlineColor;
  ctx.setLineDash([2 * devicePixelRatio, 3 * devicePixelRatio]);
  for (const time of markers) {
    const x = plot.valToPos(time, 'x', true);
    ctx.stroke(new Path2D(`M${x} ${bbox.top}v${bbox.height}`));
  }
  ctx.restore();
}

function options(element: HTMLElement, series: Series[], format: Props['format']): uPlot.Options {
  const figure = element.closest('figure') ?? element;
  const style = getComputedStyle(element);
  const font = `${style.fontSize} ${style.fontFamily}`;
  const grid = { stroke: style.borderTopColor, width: 1 };
  const axis = { stroke: style.color, font, grid, ticks: { show: false } };
  const incrs = format === duration ? TIME_STEPS : WHOLE_STEPS;
  return {
    width: element.clientWidth,
    height: HEIGHT,
    legend: { show: false },
    cursor: { y: false, points: { size: 6 }, drag: { x: false, y: false } },
    padding: [8, 4, 0, 0],
    // Half a step on both sides, so that the first and the last bar aren't clipped.
    scales: { x: { range: ({ data: [times] }) => padded(times) }, y: { range: (_plot, _low, high) => [0, Math.max(high, 1) * 1.1] } },
    axes: [
      { ...axis, grid: { show: false }, size: 26, space: 70, values: (_plot, ticks) => ticks.map(timeLabel) },
      { ...axis, size: 52, space: 34, incrs, values: (_plot, ticks) => ticks.map((tick) => (tick === 0 ? '0' : format(tick))) },
    ],
    series: [
      {},
      ...series.map((one, index) => {
        const swatch = figure.querySelectorAll('.swatch')[index];
        const stroke = swatch ? getComputedStyle(swatch).backgroundColor : style.color;
        const bars = one.bars && barPaths ? { fill: stroke, width: 0, paths: barPaths } : { width: 1.5 };
        return { label: one.label, stroke, points: one.bars ? { show: false } : { size: 4, fill: stroke, filter: lonely }, ...bars };
      }),
    ],
  };
}

/** Isolated points, which a line wouldn't show. */
function lonely({ data }: uPlot, series: number): number[] {
  const values = data[series] ?? [];
  const isEmpty = (index: number) => (values[index] ?? null) === null;
  return Array.from(values, (_value, index) => index).filter((index) => !isEmpty(index) && isEmpty(index - 1) && isEmpty(index + 1));
}

function padded(times: ArrayLike<number>): uPlot.Range.MinMax {
  const first = times[0] ?? 0;
  const last = times[times.length - 1] ?? first;
  const half = times.length > 1 ? (last - first) / (times.length - 1) / 2 : 30;
  return [first - half, last + half];
}

/** `14:30`, and at midnight the date. */
function timeLabel(seconds: number): string {
  const text = localTime(seconds * 1_000);
  const time = text.slice(11, 16);
  return time === '00:00' ? text.slice(5, 10) : time;
}

const barPaths = uPlot.paths.bars?.({ size: [0.8, 40] });
