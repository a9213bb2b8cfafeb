// `Math.random`. The engine's own seed is part of the snapshot, so every attempt would get the same numbers.

import { getRandomBytes } from 'wasi:random/random@0.2.12'

/** The numbers that are fetched from the host at once. */
const BATCH = 256

let words = []
let used = 0

/** A number in [0, 1) with 53 random bits. */
export function random() {
  if (used === words.length) {
    words = new Uint32Array(getRandomBytes(BigInt(BATCH * 8)).buffer)
    used = 0
  }
  return (words[used++] >>> 5) / 2 ** 27 + (words[used++] >>> 6) / 2 ** 53
}
