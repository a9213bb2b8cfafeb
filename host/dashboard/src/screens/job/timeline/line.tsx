/** The parts that all rows of the timeline share. */

import type { ComponentChildren } from 'preact';

import { duration } from '../../../format';
import { type Axis, type Interval, spanOf } from '../../../timeline/axis';
import { Icon } from '../../../ui/icon';
import type { Look } from '../../../ui/status';
import { TimeOfDay } from '../../../ui/time';

export const DONE: Look = { icon: 'completed', tone: 'ok' };
export const FAILED: Look = { icon: 'dead', tone: 'bad' };
export const RUNNING: Look = { icon: 'running', tone: 'run' };
export const WARNING: Look = { icon: 'warning', tone: 'warn' };
export const WAITING: Look = { icon: 'paused', tone: 'run' };
export const SCHEDULED: Look = { icon: 'pending', tone: 'quiet' };
export const CANCELLED: Look = { icon: 'cancelled', tone: 'quiet' };

export interface Bar {
  axis: Axis;
  /** Drawn as an outline, unless it is all `work`. */
  whole: Interval;
  /** The parts in which the handler ran, which are filled. */
  work: Interval[];
}

interface Props {
  look: Look;
  title: ComponentChildren;
  at: string;
  bar?: Bar;
  isStep?: boolean;
  children?: ComponentChildren;
}

export function Line({ look, title, at, bar, isStep, children }: Props) {
  return (
    <li class={isStep ? 'step' : undefined} data-tone={look.tone}>
      <h3>
        <span class={look.tone}>
          <Icon name={look.icon} />
        </span>
        {title}
      </h3>
      {bar && (
        <>
          <div class={`track ${look.tone}`}>
            <i class="whole" style={place(bar.axis, bar.whole)} />
            {bar.work.map((part) => (
              <i style={place(bar.axis, part)} />
            ))}
          </div>
          <span class="took">{duration(bar.whole.end - bar.whole.start)}</span>
        </>
      )}
      <TimeOfDay at={at} />
      <div class="notes">{children}</div>
    </li>
  );
}

function place(axis: Axis, interval: Interval): Record<string, string> {
  const { left, width } = spanOf(axis, interval);
  return { '--left': share(left), width: share(width) };
}

/** Formats a fraction of the axis for CSS. */
export function share(fraction: number): string {
  return `${(fraction * 100).toFixed(3)}%`;
}

/** Shows the first line, and expands to the rest, including the stack trace. */
export function ErrorText({ text }: { text: string }) {
  const end = text.indexOf('\n');
  if (end < 0) return <p class="message">{text}</p>;
  return (
    <details>
      <summary class="message">{text.slice(0, end)}</summary>
      <pre tabIndex={0}>{text.slice(end + 1)}</pre>
    </details>
  );
}
