/**
 * Milliseconds, or text such as `"90s"`, `"1h 30m"` and `"7d"`.
 * @typedef {number | string} Duration
 */

/** The longest delay of `setTimeout`, which fires at once if given more. */
export const MAX_TIMER = 2 ** 31 - 1

/** @type {Record<string, number>} */
const UNITS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 }

/**
 * @param {Duration} duration
 * @returns {number} whole milliseconds
 * @throws {TypeError} if it is negative or isn't a duration
 */
export function milliseconds(duration) {
  let sum = Number.NaN
  if (typeof duration === 'number') {
    sum = duration
  } else if (/^\s*(\d+(\.\d+)?\s*(ms|[smhdw])\s*)+$/.test(duration)) {
    const parts = duration.matchAll(/(\d+(?:\.\d+)?)\s*(ms|[smhdw])/g)
    sum = [...parts].reduce((sum, [, count, unit]) => sum + Number(count) * UNITS[unit], 0)
  }
  if (!(sum >= 0 && sum <= Number.MAX_SAFE_INTEGER)) {
    const shown = typeof duration === 'string' ? `"${duration}"` : duration
    throw new TypeError(`${shown} is not a duration: expected milliseconds, or text such as "10s" or "1h 30m"`)
  }
  return Math.round(sum)
}
