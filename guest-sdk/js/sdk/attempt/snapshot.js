// Turns an error, with the values in its fields, into JSON of a limited size. `rebuild.js` turns it back.
//
// The Node client links to this file, so it also runs in workers.

/**
 * A string, a finite number, a boolean or null stands for itself. An object without a `kind` stands for a value that
 * wasn't stored.
 * @typedef {string | number | boolean | null | Node} Snapshot
 */

/**
 * @typedef {object} Node
 * @property {'error' | 'object' | 'array' | 'set' | 'map' | 'headers' | 'date' | 'url' | 'number' | 'bigint' | 'undefined'} [kind]
 * @property {string} [text] the value of a kind without items, or the message of an error
 * @property {string[]} [classes] the names of an error's class and of the classes that it extends
 * @property {string[]} [keys] the name of each item
 * @property {Snapshot[]} [items]
 */

/** The most characters of a text. */
const MAX_TEXT = 1000

/** The most values that are read in one field of an error, and how deeply they may be nested. */
const MAX_VALUES = 1000
const MAX_DEPTH = 10

/** How deeply instances of classes may be nested. Further in, they are usually sockets and clients. */
const MAX_INSTANCE_DEPTH = 2

/** An HTTP client's error usually contains the request, with its credentials. */
const SECRET_KEY = /authorization|cookie|password|api[-_]?key|^auth$|(access|auth|security)[-_]?token/i

/** @type {Node} */
const DROPPED = {}

/** What reading a value throws if an earlier snapshot has dropped it. */
export class NotStoredError extends TypeError {}

/** Takes the place of a value that throws `NotStoredError`, so that it is dropped again. */
const UNREADABLE = Symbol('unreadable')

/** For each rebuilt error, its `classes`. @type {WeakMap<object, string[]>} */
export const classesOf = new WeakMap()

/**
 * Returns a snapshot of `thrown` as JSON of at most `maxBytes`. The largest values are dropped first.
 * @param {unknown} thrown
 * @param {number} maxBytes
 */
export function snapshotJson(thrown, maxBytes) {
  const snapshot = take(thrown, { ancestors: [], instances: 0, budget: { values: MAX_VALUES } })
  return JSON.stringify(shrink(snapshot, maxBytes))
}

/**
 * @typedef {object} Position
 * @property {object[]} ancestors the values that contain this one
 * @property {number} instances how many of them are instances of classes other than errors
 * @property {{ values: number }} budget
 */

/**
 * @param {any} value
 * @param {Position} position
 * @returns {Snapshot}
 */
function take(value, position) {
  position.budget.values--
  if (typeof value === 'string') return value.slice(0, MAX_TEXT)
  if (value === null || typeof value === 'boolean' || Number.isFinite(value)) return value
  if (value === undefined) return { kind: 'undefined' }
  if (typeof value === 'number') return { kind: 'number', text: String(value) }
  if (typeof value === 'bigint') return { kind: 'bigint', text: String(value) }
  if (typeof value !== 'object') return DROPPED

  const { ancestors, budget } = position
  if (ancestors.includes(value) || ancestors.length >= MAX_DEPTH || budget.values < 0) return DROPPED
  try {
    return takeObject(value, { ...position, ancestors: [...ancestors, value] })
  } catch {
    // A proxy can refuse to be read.
    return DROPPED
  }
}

/**
 * @param {any} value
 * @param {Position} position
 * @returns {Node}
 */
function takeObject(value, position) {
  if (value instanceof Error) return takeError(value, position)
  if (value instanceof Date) return { kind: 'date', text: String(value.getTime()) }
  if (value instanceof URL) return { kind: 'url', text: value.href }
  if (value instanceof Headers) return takeHeaders(value, position)
  if (Array.isArray(value)) return takeItems('array', value, position)
  if (value instanceof Set) return takeItems('set', [...value], position)
  if (value instanceof Map) return takeMap(value, position)
  if (ArrayBuffer.isView(value)) return DROPPED

  const prototype = Object.getPrototypeOf(value)
  if (prototype === null || prototype === Object.prototype) {
    /** @type {[string, unknown][]} */
    const entries = Object.keys(value).map((key) => [key, orUnreadable(() => value[key])])
    return { kind: 'object', ...takeEntries(entries, position) }
  }
  if (position.instances >= MAX_INSTANCE_DEPTH) return DROPPED
  const names = [...Object.keys(value), ...getterNames(value)].filter((name) => !name.startsWith('_'))
  return { kind: 'object', ...takeEntries(read(value, names), { ...position, instances: position.instances + 1 }) }
}

/**
 * @param {Error} error
 * @param {Position} position
 * @returns {Node}
 */
function takeError(error, position) {
  const names = ['name', 'stack', ...Object.getOwnPropertyNames(error), ...getterNames(error)]
  const fields = read(error, names).filter(([name]) => name !== 'message')
  const isOutermost = position.ancestors.length === 1
  const items = fields.map(([name, value]) => {
    // A field with a large graph of objects must not use up the budget of the next one.
    const budget = isOutermost ? { values: MAX_VALUES } : position.budget
    return takeField(name, value, { ...position, budget })
  })
  return {
    kind: 'error',
    classes: classesOf.get(error) ?? prototypesOf(error).map((prototype) => String(prototype.constructor?.name)),
    text: String(error.message).slice(0, MAX_TEXT),
    keys: fields.map(([name]) => name),
    items,
  }
}

/**
 * @param {Headers} headers
 * @param {Position} position
 * @returns {Node}
 */
function takeHeaders(headers, position) {
  /** @type {[string, unknown][]} */
  const entries = [...headers.keys()].map((name) => [name, orUnreadable(() => headers.get(name))])
  return { kind: 'headers', ...takeEntries(entries, position) }
}

/**
 * @param {Map<unknown, unknown>} map
 * @param {Position} position
 */
function takeMap(map, position) {
  const hasSecret = [...map].some(([key, value]) => typeof key === 'string' && isSecret(key, value))
  return hasSecret ? DROPPED : takeItems('map', [...map], position)
}

/**
 * @param {Node['kind']} kind
 * @param {unknown[]} values
 * @param {Position} position
 * @returns {Node}
 */
function takeItems(kind, values, position) {
  if (values.length > MAX_VALUES) return DROPPED
  const items = Array.from(values.keys(), (index) => orUnreadable(() => values[index]))
  return { kind, items: items.map((item) => take(item, position)) }
}

/**
 * @param {[string, unknown][]} entries
 * @param {Position} position
 */
function takeEntries(entries, position) {
  const data = entries.filter(([, value]) => typeof value !== 'function')
  return { keys: data.map(([key]) => key), items: data.map(([key, value]) => takeField(key, value, position)) }
}

/**
 * @param {string} name
 * @param {unknown} value
 * @param {Position} position
 */
function takeField(name, value, position) {
  return isSecret(name, value) ? DROPPED : take(value, position)
}

/**
 * @param {string} name
 * @param {unknown} value
 */
function isSecret(name, value) {
  const canBeSecret = typeof value === 'string' || (typeof value === 'object' && value !== null)
  return canBeSecret && SECRET_KEY.test(name)
}

/** @param {() => unknown} get */
function orUnreadable(get) {
  try {
    return get()
  } catch (error) {
    if (error instanceof NotStoredError) return UNREADABLE
    throw error
  }
}

/**
 * Returns the properties `names` of `object`, without its methods and the getters that throw.
 * @param {any} object
 * @param {string[]} names
 */
function read(object, names) {
  /** @type {[string, unknown][]} */
  const entries = []
  for (const name of new Set(names)) {
    try {
      const value = orUnreadable(() => object[name])
      if (typeof value !== 'function') entries.push([name, value])
    } catch {
      continue
    }
  }
  return entries
}

/** @param {object} object */
function getterNames(object) {
  const descriptors = prototypesOf(object).flatMap((each) => Object.entries(Object.getOwnPropertyDescriptors(each)))
  return descriptors.filter(([, { get }]) => get !== undefined).map(([name]) => name)
}

/** @param {object} object */
function prototypesOf(object) {
  const prototypes = []
  let prototype = Object.getPrototypeOf(object)
  while (prototype !== null && prototype !== Object.prototype) {
    prototypes.push(prototype)
    prototype = Object.getPrototypeOf(prototype)
  }
  return prototypes
}

/**
 * Shares `maxBytes` equally among the items of `snapshot`. What a small item leaves goes to the larger ones.
 * @param {Snapshot} snapshot
 * @param {number} maxBytes
 * @returns {Snapshot}
 */
function shrink(snapshot, maxBytes) {
  if (sizeOf(snapshot) <= maxBytes) return snapshot
  if (typeof snapshot !== 'object' || snapshot?.items === undefined) return DROPPED

  /** @type {Snapshot[]} */
  const items = snapshot.items.map(() => DROPPED)
  let spare = maxBytes - sizeOf({ ...snapshot, items })
  if (spare < 0) return DROPPED
  const bySize = snapshot.items.map((item, index) => ({ item, index, size: sizeOf(item) }))
  bySize.sort((left, right) => left.size - right.size)
  for (const [done, { item, index }] of bySize.entries()) {
    items[index] = shrink(item, sizeOf(DROPPED) + spare / (items.length - done))
    spare -= sizeOf(items[index]) - sizeOf(DROPPED)
  }
  return { ...snapshot, items }
}

/** @param {Snapshot} snapshot */
const sizeOf = (snapshot) => new TextEncoder().encode(JSON.stringify(snapshot)).length
