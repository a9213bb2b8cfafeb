/** Timestamps relative to the server's time, with the exact local time as a tooltip. */

import { type ReadonlySignal, computed } from '@preact/signals';
import { useMemo } from 'preact/hooks';

import { tickingNow } from '../clock';
import { age, localTime, relative, shortTime } from '../format';

/** Text that updates as time passes. Only its node is redrawn, not the component. */
function useTicking(text: (now: number) => string, at: string): ReadonlySignal<string> {
  return useMemo(() => computed(() => text(tickingNow())), [at]);
}

/** `12s ago` or `in 3m`. */
export function When({ at }: { at: string }) {
  return <Instant at={at}>{useTicking((now) => relative(at, now), at)}</Instant>;
}

/** How long ago: `12s`. */
export function Age({ since }: { since: string }) {
  return <Instant at={since}>{useTicking((now) => age(now - Date.parse(since)), since)}</Instant>;
}

/** The time of day, with the date unless it is today. */
export function TimeOfDay({ at }: { at: string }) {
  return <Instant at={at}>{useTicking((now) => shortTime(at, now), at)}</Instant>;
}

function Instant({ at, children }: { at: string; children: ReadonlySignal<string> }) {
  return (
    <time dateTime={at} title={localTime(at)}>
      {children}
    </time>
  );
}
