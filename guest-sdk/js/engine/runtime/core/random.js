// `Math.random`. The seed of QuickJS is part of the snapshot, so every attempt would get the same numbers.

import { io } from '#native'
import { hasHost } from './effects.js'

/** The numbers that are fetched from the host at once. */
const BATCH = 256

const madeUpRandom = Math.random

let words = []
let used = 0

/** A number in [0, 1) with 53 random bits. */
export function random() {
  if (used === words.length) {
    if (!hasHost('uses random numbers')) return madeUpRandom()
    words = new Uint32Array(io.randomBytes(BATCH * 8).buffer)
    used = 0
  }
  return (words[used++] >>> 5) / 2 ** 27 + (words[used++] >>> 6) / 2 ** 53
}
