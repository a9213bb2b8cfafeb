// The engine's local time is always UTC. Using it is an error if the variable `TZ` asks for another zone.

import { failAttempt } from '../core/microtasks.js'
import { environment } from '../node/environment.js'

const UTC = /^:?((Etc\/)?(UTC|GMT)0?)?$/

/** Call this before using the local time zone. src/libc_hooks.rs does so for `Date`. */
export function checkTimeZone() {
  const { TZ } = environment
  if (TZ === undefined || UTC.test(TZ)) return
  const remedy = 'remove TZ, and pass `timeZone` to Intl or a date library'
  failAttempt(new RangeError(`TZ is ${TZ}, but the local time zone of a handler is always UTC: ${remedy}`))
}
