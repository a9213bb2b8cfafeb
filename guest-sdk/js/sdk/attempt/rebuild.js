// Turns a snapshot back into an error. Reading a value that wasn't stored throws, because no stand-in could intercept
// `===`, `typeof` or a test for truth.
//
// The Node client links to this file, so it also runs in workers.

import { classesOf, NotStoredError } from './snapshot.js'

/** @import { Node, Snapshot } from './snapshot.js' */

/** The fields that the constructors of errors don't make enumerable. */
const HIDDEN_FIELDS = ['name', 'stack', 'cause', 'errors']

const INSPECT = Symbol.for('nodejs.util.inspect.custom')

/** How a value that wasn't stored is printed. */
export const NOT_STORED_TEXT = '[not stored]'

/** What `rebuild` returns for a value that wasn't stored. It must never reach the handler. */
export const NOT_STORED = Object.freeze({ [INSPECT]: () => NOT_STORED_TEXT, toString: () => NOT_STORED_TEXT })

/** The getters of the properties that weren't stored. @type {WeakSet<Function>} */
const throwingGetters = new WeakSet()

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
      return guard(rebuildError(snapshot, entries), path)
    case 'object':
      return guard(Object.fromEntries(entries), path)
    case 'array':
      return guard(values, path)
    case 'set':
      return values.includes(NOT_STORED) ? NOT_STORED : new Set(values)
    case 'map':
      return values.every(isWholePair) ? new Map(values) : NOT_STORED
    case 'headers':
      return rebuildHeaders(entries, path)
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
      return NOT_STORED
  }
}

/**
 * Returns `value` or, if some of its own properties weren't stored, a copy in which they are `NOT_STORED`.
 * @template T
 * @param {T} value
 * @returns {T}
 */
export function readable(value) {
  if (typeof value !== 'object' || value === null) return value
  const descriptors = Object.entries(Object.getOwnPropertyDescriptors(value))
  const isLost = (/** @type {PropertyDescriptor} */ { get }) => get !== undefined && throwingGetters.has(get)
  if (!descriptors.some(([, descriptor]) => isLost(descriptor))) return value

  const copy = Array.isArray(value) ? [] : Object.create(Object.getPrototypeOf(value))
  for (const [key, descriptor] of descriptors) {
    const field = isLost(descriptor) ? NOT_STORED : Reflect.get(value, key)
    Object.defineProperty(copy, key, { value: field, enumerable: descriptor.enumerable })
  }
  return copy
}

/**
 * Makes each property of `owner` that is `NOT_STORED` throw when it is read. `owner` can still be printed.
 * @param {any} owner
 * @param {string} path
 */
function guard(owner, path) {
  for (const key of Object.getOwnPropertyNames(owner)) {
    if (owner[key] !== NOT_STORED) continue
    const get = () => {
      throw notStored(`${path}.${key}`)
    }
    throwingGetters.add(get)
    Object.defineProperty(owner, key, {
      get,
      set: (value) => Object.defineProperty(owner, key, { value, writable: true }),
    })
    Object.defineProperty(owner, INSPECT, { value: () => readable(owner), configurable: true })
  }
  return owner
}

/** @param {unknown} pair */
const isWholePair = (pair) => Array.isArray(pair) && !readable(pair).includes(NOT_STORED)

/**
 * @param {[string, unknown][]} entries
 * @param {string} path
 */
function rebuildHeaders(entries, path) {
  const headers = new Headers()
  for (const [name, value] of entries) headers.append(name, typeof value === 'string' ? value : NOT_STORED_TEXT)
  return entries.every(([, value]) => typeof value === 'string') ? headers : guardHeaders(headers, path)
}

/**
 * Returns a view of `headers` that throws when a value that wasn't stored is read. It isn't a subclass, because the
 * methods of `Headers` call each other in the sandbox, and don't in Node.
 * @param {Headers} headers
 * @param {string} path
 */
function guardHeaders(headers, path) {
  /** @type {(name: string, value: string | null) => any} */
  const check = (name, value) => {
    if (value?.includes(NOT_STORED_TEXT)) throw notStored(`${path}.${String(name).toLowerCase()}`)
    return value
  }
  const checked = () => [...headers].map(([name, value]) => [name, check(name, value)])
  /** @type {Record<string | symbol, (...args: any[]) => unknown>} */
  const methods = {
    append: (name, value) => headers.append(name, value),
    set: (name, value) => headers.set(name, value),
    delete: (name) => headers.delete(name),
    has: (name) => headers.has(name),
    keys: () => headers.keys(),
    get: (name) => check(name, headers.get(name)),
    getSetCookie: () => headers.getSetCookie().map((value) => check('set-cookie', value)),
    values: () => checked().map(([, value]) => value).values(),
    entries: () => checked().values(),
    forEach: (callback, receiver) => checked().forEach(([name, value]) => callback.call(receiver, value, name, view)),
    [Symbol.iterator]: () => checked().values(),
    [INSPECT](_, options, inspect) {
      const shown = [...headers].map(([name, value]) => [name, value === NOT_STORED_TEXT ? NOT_STORED : value])
      return `Headers ${inspect(Object.fromEntries(shown), options)}`
    },
  }
  const view = Object.create(Object.setPrototypeOf(methods, Headers.prototype))
  return view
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

/** @param {string} path */
function notStored(path) {
  return new NotStoredError(
    `\`${path}\` wasn't stored with the failure of its step, because it is large, secret or a live object; ` +
      'catch the error inside the step, and return what you need from it',
  )
}
