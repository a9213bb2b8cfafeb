// Durations: milliseconds, or text such as "90s" or "1h 30m".

const UNITS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 }

/** A duration in whole milliseconds. Negative ones are 0. */
export function milliseconds(duration) {
  if (typeof duration === 'string' && /^\s*(\d+(\.\d+)?\s*(ms|[smhdw])\s*)+$/.test(duration)) {
    let sum = 0
    for (const [, count, unit] of duration.matchAll(/([\d.]+)\s*(ms|[smhdw])/g)) sum += count * UNITS[unit]
    return milliseconds(sum)
  }
  if (!Number.isFinite(duration)) {
    throw new TypeError(
      `a delay must be a number of milliseconds or text such as "90s" or "1h30m", not ${JSON.stringify(duration)}`,
    )
  }
  return Math.min(Math.max(0, Math.round(duration)), Number.MAX_SAFE_INTEGER)
}
