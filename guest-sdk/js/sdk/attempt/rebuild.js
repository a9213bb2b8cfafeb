// Turns a snapshot back into an error. A value that wasn't stored throws when it is used, instead of being undefined.
//
// The sandbox's SDK and the Node client have identical copies of this file.

import { classesOf } from './snapshot.js'

/** @import { Node, Snapshot } from './snapshot.js' */

/** The fields that the constructors of errors don't make enumerable. */
const HIDDEN_FIELDS = ['name', 'stack', 'cause', 'errors']

/** What loggers and promises look for in any object. */
const PROBED_KEYS = ['constructor', 'href', 'inspect', 'then', 'toJSON']

/**
 * @param {Snapshot} snapshot
 * @param {string} path names the value in an error message
 * @returns {any}
 */
export function rebuild(snapshot, path) {
  if (typeof snapshot !== 'object' || snapshot === null) return snapshot
  const { kind, text = '', keys, items = [] } = snapshot
  const values = items.map((item, index) => rebuild(item, `${path}.${keys?.[index] ?? index}`))
  /** @type {[string, any][]} */
  const entries = (keys ?? []).map((key, index) => [key, values[index]])
  switch (kind) {
    case 'error':
      return rebuildError(snapshot, entries)
    case 'object':
      return Object.fromEntries(entries)
    case 'array':
      return values
    case 'set':
      return new Set(values)
    case 'map':
      return values.every(Array.isArray) ? new Map(values.map(([key, value]) => [key, value])) : placeholder(path)
    case 'headers':
      return new Headers(entries.map(([name, value]) => [name, typeof value === 'string' ? value : 'not stored']))
    case 'date':
      return new Date(Number(text))
    case 'url':
      return new URL(text)
    case 'number':
      return Number(text)
    case 'bigint':
      return BigInt(text)
    case 'undefined':
      return undefined
    default:
      return placeholder(path)
  }
}

/**
 * @param {Node} snapshot
 * @param {[string, unknown][]} fields
 */
function rebuildError({ classes = [], text }, fields) {
  const error = new Error(text)
  for (const [name, value] of fields) {
    const enumerable = !HIDDEN_FIELDS.includes(name) && !name.startsWith('_')
    // Without its own stack, the error keeps the one that it has just got.
    if (name === 'stack' && typeof value !== 'string') continue
    Object.defineProperty(error, name, { value, enumerable, writable: true, configurable: true })
  }
  Object.setPrototypeOf(error, prototypeFor(classes))
  classesOf.set(error, classes)
  if (!Object.hasOwn(Error, Symbol.hasInstance)) Object.defineProperty(Error, Symbol.hasInstance, { value: hasInstance })
  return error
}

/**
 * Returns the prototype of a built-in class, or else of a namesake that extends the nearest built-in class.
 * @param {string[]} classes
 */
function prototypeFor(classes) {
  const globals = /** @type {any} */ (globalThis)
  const builtIn = classes.find((name) => globals[name]?.prototype instanceof Error) ?? 'Error'
  if (builtIn === classes[0]) return globals[builtIn].prototype
  class Namesake extends globals[builtIn] {}
  return Object.defineProperty(Namesake, 'name', { value: classes[0] }).prototype
}

/**
 * Implements `instanceof` for every class that extends `Error`. A class can't be looked up by its name, so a rebuilt
 * error gets its prototype when the handler first tests for it. Other values are tested as usual.
 * @this {Function}
 * @param {any} value
 */
function hasInstance(value) {
  if (Function.prototype[Symbol.hasInstance].call(this, value)) return true
  if (!classesOf.get(value)?.includes(this.name)) return false
  Object.setPrototypeOf(value, this.prototype)
  return true
}

/**
 * Returns a stand-in for a value that wasn't stored. It can be logged, and tested for truth.
 * @param {string} path
 */
function placeholder(path) {
  return new Proxy(
    { toJSON: () => '[not stored]' },
    {
      get(target, key) {
        const isProbed = typeof key === 'symbol' ? key !== Symbol.toPrimitive : PROBED_KEYS.includes(key)
        if (isProbed) return Reflect.get(target, key)
        throw new TypeError(
          `\`${path}\` wasn't stored with the failure of its step, because it is large, secret or a live object; ` +
            'catch the error inside the step, and return what you need from it',
        )
      },
    },
  )
}
