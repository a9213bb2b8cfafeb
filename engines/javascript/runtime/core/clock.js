// The monotonic clock, and `performance`.

import { now as nanoseconds } from 'wasi:clocks/monotonic-clock@0.2.12'

let origin

const start = () => (origin ??= { monotonic: nanoseconds(), wall: Date.now() })

/** Milliseconds since the attempt first read this clock. */
export function now() {
  const { monotonic } = start()
  return Number(nanoseconds() - monotonic) / 1e6
}

export const performance = {
  now,
  get timeOrigin() {
    return start().wall
  },
}
