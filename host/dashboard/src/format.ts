/** Formats numbers, sizes and times for display. Durations use the same format as `jobq.toml`. */

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

const whole = new Intl.NumberFormat('en-US');

export function count(value: number): string {
  return whole.format(value);
}

/** Abbreviates counts from 10,000, such as 12,345 to `12.3k`. */
export function shortCount(value: number): string {
  if (value < 10_000) return whole.format(value);
  const power = Math.min(4, Math.floor(Math.log10(value) / 3));
  const scaled = value / 1_000 ** power;
  const unit = ['', 'k', 'M', 'G', 'T'][power];
  return `${scaled < 100 ? (Math.floor(scaled * 10) / 10).toString() : Math.floor(scaled)}${unit}`;
}

/** `1 job`, `2 jobs`. */
export function plural(value: number, noun: string): string {
  return `${count(value)} ${noun}${value === 1 ? '' : 's'}`;
}

/** `once`, `2 times`. */
export function times(value: number): string {
  return value === 1 ? 'once' : plural(value, 'time');
}

export function percent(share: number): string {
  const value = share * 100;
  return `${value > 0 && value < 1 ? value.toFixed(1) : Math.round(value)}%`;
}

export function rate(perMinute: number): string {
  return perMinute >= 10 ? count(Math.round(perMinute)) : perMinute.toFixed(1).replace(/\.0$/, '');
}

export function bytes(value: number): string {
  if (value < 1_024) return `${value} B`;
  const units = ['KiB', 'MiB', 'GiB'];
  let scaled = value / 1_024;
  let unit = 0;
  while (scaled >= 1_024 && unit < units.length - 1) {
    scaled /= 1_024;
    unit += 1;
  }
  return `${scaled < 10 ? scaled.toFixed(1) : Math.round(scaled)} ${units[unit]}`;
}

/** Two units at most: `850ms`, `1.2s`, `12s`, `3m 5s`, `2h 5m`, `3d 4h`. */
export function duration(ms: number): string {
  if (ms < SECOND) return `${Math.round(ms)}ms`;
  if (ms < 10 * SECOND) return `${Math.floor(ms / 100) / 10}s`;
  if (ms < MINUTE) return `${Math.floor(ms / SECOND)}s`;
  if (ms < HOUR) return two(ms, MINUTE, 'm', SECOND, 's');
  if (ms < DAY) return two(ms, HOUR, 'h', MINUTE, 'm');
  return two(ms, DAY, 'd', HOUR, 'h');
}

function two(ms: number, unit: number, name: string, part: number, partName: string): string {
  const rest = Math.floor((ms % unit) / part);
  return `${Math.floor(ms / unit)}${name}${rest > 0 ? ` ${rest}${partName}` : ''}`;
}

/** One unit, for ages that update live: `12s`, `3m`, `2h`, `5d`. */
export function age(ms: number): string {
  if (ms < MINUTE) return `${Math.max(0, Math.floor(ms / SECOND))}s`;
  if (ms < HOUR) return `${Math.floor(ms / MINUTE)}m`;
  if (ms < 2 * DAY) return `${Math.floor(ms / HOUR)}h`;
  return `${Math.floor(ms / DAY)}d`;
}

/** `12s ago`, `in 3m`. */
export function relative(instant: string, now: number): string {
  const ms = now - Date.parse(instant);
  if (ms >= 0) return ms < SECOND ? 'now' : `${age(ms)} ago`;
  return -ms < SECOND ? 'now' : `in ${age(-ms)}`;
}

const date = new Intl.DateTimeFormat('sv-SE', {
  year: 'numeric', month: '2-digit', day: '2-digit', hour: '2-digit', minute: '2-digit', second: '2-digit', fractionalSecondDigits: 3,
});

/** The local time to the millisecond: `2026-12-01 04:00:00.012`. */
export function localTime(instant: string | number): string {
  return date.format(new Date(instant)).replace(',', '.');
}

/** `04:00:00`. */
export function clock(instant: string): string {
  return localTime(instant).slice(11, 19);
}

/** `04:00:00` on the day of `now`, otherwise `12-01 04:00`. */
export function shortTime(instant: string, now: number): string {
  const text = localTime(instant);
  return text.slice(0, 10) === localTime(now).slice(0, 10) ? clock(instant) : text.slice(5, 16);
}

/** The first digits of a SHA-256, as `jobq` prints them. */
export function shortDigest(digest: string): string {
  return digest.slice(0, 12);
}

export function isUuid(text: string): boolean {
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(text);
}

/**
 * The random end of a UUID of version 4 or 7. The start of the latter is a timestamp that a whole batch shares.
 * Other ids can differ anywhere, so they aren't shortened.
 */
export function shortId(id: string): string {
  return isUuid(id) && '47'.includes(id.charAt(14)) ? `…${id.slice(-8)}` : id;
}

/** `web-1` for `web-1~5f1d3a9c@token`. The suffix of an external worker changes with every claim. */
export function workerName(worker: string): string {
  return worker.replace(/~[^~]*$/, '');
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
