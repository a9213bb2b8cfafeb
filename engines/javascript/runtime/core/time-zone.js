// The engine's local time is always UTC. Using it is an error if the variable `TZ` asks for another zone.

import { process } from '../node/process.js'
import { failAttempt } from './microtasks.js'

const UTC = /^:?((Etc\/)?(UTC|GMT)0?)?$/

/** The common date formats whose meaning doesn't depend on the local time zone. */
const ABSOLUTE = /^\d{4}-\d\d-\d\d$|:\d\d(\.\d+)? ?(Z|GMT|UTC|[+-]\d\d:?\d\d)$/

const LOCAL_METHODS = /^([gs]et(?!UTC|Time$|Milliseconds)|to(Date|Time)?String$)/

/** Call this before using the local time zone. */
export function checkTimeZone() {
  const { TZ = '' } = process.env
  if (UTC.test(TZ)) return
  const remedy = 'remove TZ, and pass `timeZone` to Intl or a date library'
  failAttempt(new RangeError(`TZ is ${TZ}, but the local time zone of a handler is always UTC: ${remedy}`))
}

/** Makes `Date` check the time zone. The environment is read only then, so other attempts don't pay for it. */
export function guardLocalTime() {
  const { prototype } = Date
  for (const name of Object.getOwnPropertyNames(prototype).filter((name) => LOCAL_METHODS.test(name))) {
    prototype[name] = checked(prototype[name], () => true)
  }
  const isLocalText = (value) => typeof value === 'string' && !ABSOLUTE.test(value)
  Date.parse = checked(Date.parse, ([text]) => isLocalText(text))
  globalThis.Date = prototype.constructor = checked(Date, (args) => args.length > 1 || isLocalText(args[0]))
}

function checked(target, usesLocalTime) {
  return new Proxy(target, {
    apply(_, receiver, args) {
      if (usesLocalTime(args)) checkTimeZone()
      return Reflect.apply(target, receiver, args)
    },
    construct(_, args, subclass) {
      if (usesLocalTime(args)) checkTimeZone()
      return Reflect.construct(target, args, subclass)
    },
  })
}
