// structuredClone.

const PRIMITIVES = ['Boolean', 'Number', 'String', 'BigInt']
const ERRORS = { Error, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError }

/** A deep copy. Throws a DataCloneError on functions, symbols and what else cannot be copied. */
export function structuredClone(value, options) {
  if (options?.transfer?.length > 0) throw refused('transfer is not supported')
  return clone(value, new Map())
}

function clone(value, seen) {
  if (typeof value === 'function' || typeof value === 'symbol') throw refused(`${String(value)} could not be cloned`)
  if (typeof value !== 'object' || value === null) return value
  if (seen.has(value)) return seen.get(value)
  const keep = (copy) => {
    seen.set(value, copy)
    return copy
  }
  const kind = Object.prototype.toString.call(value).slice(8, -1)
  if (PRIMITIVES.includes(kind)) return keep(Object(value.valueOf()))
  if (kind === 'Date') return keep(new Date(value.getTime()))
  if (kind === 'RegExp') return keep(new RegExp(value.source, value.flags))
  if (kind === 'ArrayBuffer') return keep(value.slice(0))
  if (ArrayBuffer.isView(value)) {
    const buffer = clone(value.buffer, seen)
    // `kind` names the built-in class, so a Buffer becomes a Uint8Array.
    return keep(new globalThis[kind](buffer, value.byteOffset, value.length ?? value.byteLength))
  }
  if (value instanceof Map) {
    const copy = keep(new Map())
    for (const [key, item] of [...value]) copy.set(clone(key, seen), clone(item, seen))
    return copy
  }
  if (value instanceof Set) {
    const copy = keep(new Set())
    for (const item of [...value]) copy.add(clone(item, seen))
    return copy
  }
  if (value instanceof Error) {
    const copy = keep(Object.create((ERRORS[value.name] ?? Error).prototype))
    for (const key of ['message', 'stack', 'cause']) {
      if (Object.hasOwn(value, key)) {
        Object.defineProperty(copy, key, { value: clone(value[key], seen), configurable: true, writable: true })
      }
    }
    return copy
  }
  if (!['Object', 'Array', 'Arguments'].includes(kind)) throw refused(`a ${kind} could not be cloned`)
  const copy = keep(Array.isArray(value) ? new Array(value.length) : {})
  for (const key of Object.keys(value)) {
    // Assigning to the key `__proto__` would change the prototype instead.
    const field = { value: clone(value[key], seen), writable: true, enumerable: true, configurable: true }
    Object.defineProperty(copy, key, field)
  }
  return copy
}

const refused = (message) => new DOMException(message, 'DataCloneError')
