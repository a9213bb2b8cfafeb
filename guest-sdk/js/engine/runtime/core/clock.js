// The monotonic clock.

import { io } from '#native'
import { hasHost } from './effects.js'

let origin

const read = (effect) => (hasHost(effect) ? io.now() : Date.now())

const start = (effect) => (origin ??= { monotonic: read(effect), wall: Date.now() })

/** Milliseconds since the attempt first read this clock. */
export function now(effect = 'reads the clock') {
  const { monotonic } = start(effect)
  return read(effect) - monotonic
}

/** When the attempt first read this clock, in milliseconds since the Unix epoch. */
export const timeOrigin = () => start('reads the clock').wall
