// The engine's local time is always UTC. Using it is an error if the variable `TZ` asks for another zone.

import { failAttempt } from '../core/microtasks.js'
import { environment } from '../node/environment.js'

// A regular expression would change `RegExp.$1` in the middle of a script's use of it.
const UTC = [undefined, '', 'UTC', 'UTC0', ':UTC', 'Etc/UTC', ':Etc/UTC', 'GMT', 'GMT0', 'Etc/GMT']

/** Call this before using the local time zone. src/libc_hooks.rs does so for `Date`. */
export function checkTimeZone() {
  const { TZ } = environment
  if (UTC.includes(TZ)) return
  const remedy = 'remove TZ, and pass `timeZone` to Intl or a date library'
  failAttempt(new RangeError(`TZ is ${TZ}, but the local time zone of a handler is always UTC: ${remedy}`))
}

/** Wraps a method of `Date` so that, as in Node, the zone's name follows its offset. */
export function withZoneName(method) {
  return function () {
    const text = method.call(this)
    return text === 'Invalid Date' ? text : `${text} (Coordinated Universal Time)`
  }
}
