/**
 * Pauses between repetitions of something that failed: milliseconds, from about 100 on and doubling up to `maxDelay`. They
 * are random, so that many clients don't come back at once.
 * @param {number} maxDelay
 * @returns {Generator<number, never>}
 */
export function* pauses(maxDelay) {
  for (let pause = 100; ; pause = Math.min(2 * pause, maxDelay)) yield pause * (0.5 + Math.random() / 2)
}
