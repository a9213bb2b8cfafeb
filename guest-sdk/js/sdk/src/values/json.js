// The JSON of payloads, results and step values. It differs from `JSON.stringify` and `JSON.parse` in three ways:
// integers of any size are exact, a `Response` is reduced to its status, and data that JSON would lose is refused.

/** What to do about built-in objects whose content JSON would silently drop. @type {Record<string, string>} */
const REMEDIES = {
  ArrayBuffer: 'encode it as base64 text',
  Blob: 'encode it as base64 text',
  Generator: 'use an async function, or collect its values in an array',
  AsyncGenerator: 'use an async function, or collect its values in an array',
  Map: 'use `Object.fromEntries(map)`',
  Promise: 'await it, or use `Promise.all`',
  Set: 'use `[...set]`',
}

/** The kinds of objects that stand for work which may not have been done. */
const UNFINISHED = ['AsyncGenerator', 'Generator', 'Promise']

/** A value can't be encoded, because its work may not have been done. */
export class UnfinishedValue extends TypeError {}

/** Collects the path to a value while the encoder unwinds. */
class Unencodable extends Error {
  path = ''
  isUnfinished = false
}

/**
 * Encodes a value as compact JSON. `undefined` and functions are left out of objects, and are `null` elsewhere.
 * @param {unknown} value
 * @param {string} name what errors call the value, such as `payload`
 * @throws {TypeError} if JSON can't represent a part of the value
 */
export function encode(value, name) {
  if (typeof value === 'function') throw new TypeError(`${name} is a function: call it, or use plain data`)
  try {
    return write(value, []) ?? 'null'
  } catch (error) {
    if (!(error instanceof Unencodable)) throw error
    const message = `${name}${error.path} ${error.message}`
    throw error.isUnfinished ? new UnfinishedValue(message) : new TypeError(message)
  }
}

/**
 * @param {unknown} value
 * @param {object[]} ancestors
 * @returns {string | undefined}
 */
function write(value, ancestors) {
  switch (typeof value) {
    case 'boolean':
    case 'bigint':
      return String(value)
    case 'number':
      if (!Number.isFinite(value)) {
        throw new Unencodable(`is ${value}, which JSON can't represent: use null or a string`)
      }
      // As plain digits, it would be decoded as an exact integer.
      return Math.abs(value) > Number.MAX_SAFE_INTEGER ? value.toExponential() : String(value)
    case 'string':
      return JSON.stringify(value)
    case 'object': {
      if (value === null) return 'null'
      if (ancestors.includes(value)) throw new Unencodable('is a circular reference: use an id instead')
      ancestors.push(value)
      const json = writeObject(value, ancestors)
      ancestors.pop()
      return json
    }
    default:
      return undefined
  }
}

/**
 * @param {any} value
 * @param {object[]} ancestors
 */
function writeObject(value, ancestors) {
  if (Array.isArray(value)) {
    const items = Array.from(value, (item, index) => writeMember(index, item, ancestors) ?? 'null')
    return `[${items.join(',')}]`
  }
  if (ArrayBuffer.isView(value)) throw new Unencodable('is binary data: encode it as base64 text')
  if (value instanceof Date && !(value.getUTCFullYear() >= 0 && value.getUTCFullYear() <= 9999)) {
    throw new Unencodable('is an invalid Date: expected one in the years 0 to 9999')
  }
  const replacement = typeof value.toJSON === 'function' ? value.toJSON() : value
  if (replacement !== value) return write(replacement, ancestors)

  const kind = value[Symbol.toStringTag]
  // Handlers and steps often return their last `fetch`. The body can't be stored, but later code may test the status.
  if (kind === 'Response') return write({ ok: value.ok, status: value.status, statusText: value.statusText }, ancestors)
  if (Object.hasOwn(REMEDIES, kind)) {
    const error = new Unencodable(`has the type ${kind}, which JSON can't represent: ${REMEDIES[kind]}`)
    error.isUnfinished = UNFINISHED.includes(kind)
    throw error
  }
  let members = ''
  for (const key of Object.keys(value)) {
    const json = writeMember(key, value[key], ancestors)
    if (json !== undefined) members += `${members && ','}${JSON.stringify(key)}:${json}`
  }
  return `{${members}}`
}

/**
 * @param {string | number} key
 * @param {unknown} value
 * @param {object[]} ancestors
 */
function writeMember(key, value, ancestors) {
  try {
    return write(value, ancestors)
  } catch (error) {
    if (error instanceof Unencodable) error.path = (typeof key === 'number' ? `[${key}]` : `.${key}`) + error.path
    throw error
  }
}

/**
 * Decodes JSON. An integer outside the safe range becomes a `bigint`.
 * @param {string} json
 * @returns {any}
 */
export function decode(json) {
  // The built-in parser is exact up to 15 digits.
  if (!/\d{16}/.test(json)) return JSON.parse(json)

  // Longer integers pass through it as strings with a random prefix.
  const prefix = `number-${Math.random().toString(36).slice(2)}:`
  let isInString = false
  const quoted = json.replace(/\\.|"|-?\d[\d.eE+-]{15,}/g, (token) => {
    if (token === '"') isInString = !isInString
    return !isInString && isUnsafeInteger(token) ? `"${prefix}${token}"` : token
  })
  return JSON.parse(quoted, (_, value) =>
    typeof value === 'string' && value.startsWith(prefix) ? BigInt(value.slice(prefix.length)) : value,
  )
}

/** @param {string} token */
const isUnsafeInteger = (token) => /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token))

/**
 * Joins items that are already encoded into a JSON array.
 * @param {{ json: string }[]} items
 */
export const jsonArray = (items) => `[${items.map(({ json }) => json).join(',')}]`
