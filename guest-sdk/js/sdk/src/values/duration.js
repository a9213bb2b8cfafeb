/**
 * Milliseconds, or text such as `"90s"`, `"1h 30m"` and `"7d"`.
 * @typedef {number | string} Duration
 */

/** The longest delay of `setTimeout`, which fires at once if given more. */
export const MAX_TIMER = 2 ** 31 - 1

/** @type {Record<string, number>} */
const UNITS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 }

/**
 * Converts a duration to whole milliseconds. A negative one is 0, so that a handler can sleep until a time that has
 * passed.
 * @param {Duration} duration
 * @throws {TypeError} if it isn't a duration
 */
export function milliseconds(duration) {
  const value = typeof duration === 'string' ? parse(duration) : duration
  if (!Number.isFinite(value)) {
    const shown = typeof duration === 'string' ? `"${duration}"` : duration
    throw new TypeError(`${shown} is not a duration: expected milliseconds, or text such as "10s" or "1h 30m"`)
  }
  return Math.min(Math.max(0, Math.round(value)), Number.MAX_SAFE_INTEGER)
}

/** @param {string} text */
function parse(text) {
  if (!/^\s*(\d+(\.\d+)?\s*(ms|[smhdw])\s*)+$/.test(text)) return Number.NaN
  let sum = 0
  for (const [, count, unit] of text.matchAll(/([\d.]+)\s*(ms|[smhdw])/g)) sum += Number(count) * UNITS[unit]
  return sum
}
