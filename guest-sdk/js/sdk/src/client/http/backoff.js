/**
 * Exponential backoff with jitter: delays in milliseconds, from about 100 up to `maxDelay`.
 * @param {number} maxDelay
 * @returns {Generator<number, never>}
 */
export function* pauses(maxDelay) {
  for (let pause = 100; ; pause = Math.min(2 * pause, maxDelay)) yield pause * (0.5 + Math.random() / 2)
}
