// `process.env`.
//
// While the script is loaded, the host gives the names of the variables but not their values. Reading one that isn't
// set has the same result in every attempt, so it doesn't keep a library out of the snapshot.

import { attempt, interpreter } from '#native'
import { requireHost } from '../core/effects.js'

/** The host sets this variable for some jobs and not for others. */
const TRACE_VARIABLE = 'TRACEPARENT'

/** The variables of the load. A value that only an attempt may see is undefined. */
let ofLoad = new Map()

/** The variables of the attempt, once they have been read. */
let ofAttempt

/** The variables that the script has set, or deleted with the value undefined. */
const changed = new Map()

/** Whether the script has asked for a descriptor. QuickJS also asks, for `Object.keys`, but ignores the value. */
let isDescribing = false

export function useVariablesOfLoad(variables) {
  ofLoad = new Map(variables)
}

/** The next attempt has a trace of its own. */
export function forgetVariablesOfAttempt() {
  ofAttempt = undefined
}

const ofHost = () => (interpreter.isAttempt() ? (ofAttempt ??= new Map(attempt.getEnvironment())) : ofLoad)

function has(name) {
  if (changed.has(name)) return changed.get(name) !== undefined
  if (name === TRACE_VARIABLE) requireHost(`reads the variable ${name}`)
  return ofHost().has(name)
}

function read(name) {
  if (!has(name)) return undefined
  const value = changed.get(name) ?? ofHost().get(name)
  if (value === undefined) requireHost(`reads the variable ${name}`)
  return value
}

function write(name, value) {
  changed.set(name, `${value}`)
  return true
}

export const environment = new Proxy(
  // `util.inspect` looks behind a proxy.
  Object.create(Object.prototype, {
    [Symbol.for('nodejs.util.inspect.custom')]: { value: () => ({ ...environment }), configurable: true },
  }),
  {
    get: (target, name) => read(name) ?? target[name],
    has: (target, name) => has(name) || name in target,
    set(_, name, value, receiver) {
      if (receiver === environment) return write(name, value)
      return Reflect.defineProperty(receiver, name, { value, writable: true, enumerable: true, configurable: true })
    },
    defineProperty: (_, name, descriptor) => 'value' in descriptor && write(name, descriptor.value),
    deleteProperty(_, name) {
      changed.set(name, undefined)
      return true
    },
    ownKeys: () => [...new Set([...ofHost().keys(), ...changed.keys()])].filter(has),
    getOwnPropertyDescriptor(_, name) {
      if (!has(name)) return undefined
      const needsValue = isDescribing || interpreter.isAttempt()
      if (!needsValue) return { get: () => read(name), enumerable: true, configurable: true }
      return { value: read(name), writable: true, enumerable: true, configurable: true }
    },
    preventExtensions: () => false,
  },
)

const describing = {
  apply(describe, receiver, args) {
    const wasDescribing = isDescribing
    isDescribing = true
    try {
      return Reflect.apply(describe, receiver, args)
    } finally {
      isDescribing = wasDescribing
    }
  },
}

Object.getOwnPropertyDescriptor = new Proxy(Object.getOwnPropertyDescriptor, describing)
Object.getOwnPropertyDescriptors = new Proxy(Object.getOwnPropertyDescriptors, describing)
Reflect.getOwnPropertyDescriptor = new Proxy(Reflect.getOwnPropertyDescriptor, describing)
