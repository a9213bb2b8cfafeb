// The encoding of payloads, results and step values.

import { parse } from 'lossless-json'

import { kindOf } from './options.js'

/**
 * What a value of type `T` is after a round trip through JSON: a `Date` is a string, and a `bigint` is a number if it
 * fits into one.
 * @template T
 * @typedef {unknown extends T ? T
 *   : T extends bigint ? number | bigint
 *   : T extends string | number | boolean | null ? T
 *   : T extends undefined | void ? null
 *   : T extends Function | ReadonlyMap<any, any> | ReadonlySet<any> | ArrayBufferView | ArrayBuffer ? never
 *   : T extends { toJSON(...key: any[]): infer Json } ? Decoded<Json>
 *   : T extends Response ? Pick<Response, 'ok' | 'status' | 'statusText'>
 *   : T extends readonly unknown[] ? { [Index in keyof T]: Decoded<T[Index]> }
 *   : { [Key in keyof T]: DecodedProperty<T[Key]> }} Decoded
 */

/**
 * @template T
 * @typedef {unknown extends T ? T : T extends undefined ? undefined : Decoded<T>} DecodedProperty
 */

/** What to do about built-in objects whose content JSON would silently drop. @type {Record<string, string>} */
const REMEDIES = {
  ArrayBuffer: 'encode it as base64 text',
  Blob: 'encode it as base64 text',
  Error: 'throw it, or use its `message`',
  Generator: 'use an async function, or collect its values in an array',
  AsyncGenerator: 'use an async function, or collect its values in an array',
  Map: 'use `Object.fromEntries(map)`',
  Promise: 'await it, or use `Promise.all`',
  Set: 'use `[...set]`',
}

/** Collects the path to a value while the encoder unwinds. */
class Unencodable extends Error {
  path = ''
}

/**
 * Encodes a value as compact JSON. `undefined` is left out of objects, and is `null` elsewhere.
 * @param {unknown} value
 * @param {string} name what errors call the value, such as `payload`
 * @throws {TypeError} if JSON can't represent a part of the value
 */
export function encode(value, name) {
  try {
    return write(value, []) ?? 'null'
  } catch (error) {
    if (error instanceof Unencodable) throw new TypeError(`${name}${error.path} ${error.message}`)
    throw error
  }
}

/**
 * @param {unknown} value
 * @param {object[]} ancestors
 * @returns {string | undefined}
 */
function write(value, ancestors) {
  switch (typeof value) {
    case 'undefined':
      return undefined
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
      if (!value.isWellFormed()) throw new Unencodable('contains a lone surrogate: call `toWellFormed()` on it')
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
      throw new Unencodable(`is a ${typeof value}, which JSON can't represent: use plain data`)
  }
}

/**
 * @param {any} value
 * @param {object[]} ancestors
 */
function writeObject(value, ancestors) {
  const kind = kindOf(value)
  if (ArrayBuffer.isView(value)) throw new Unencodable('is binary data: encode it as base64 text')
  if (kind === 'Date' && !(value.getUTCFullYear() >= 0 && value.getUTCFullYear() <= 9999)) {
    throw new Unencodable('is an invalid Date: expected one in the years 0 to 9999')
  }
  const replacement = typeof value.toJSON === 'function' ? value.toJSON() : value
  if (replacement !== value) return write(replacement, ancestors)
  // Handlers and steps often return their last `fetch`.
  if (kind === 'Response') return write({ ok: value.ok, status: value.status, statusText: value.statusText }, ancestors)
  if (kind === 'Array') {
    return `[${Array.from(value, (item, index) => writeMember(index, item, ancestors) ?? 'null').join(',')}]`
  }
  if (kind !== 'Object') {
    throw new Unencodable(`has the type ${kind}, which JSON can't represent: ${REMEDIES[kind] ?? 'use plain data'}`)
  }
  let members = ''
  for (const key of Object.keys(value)) {
    const json = writeMember(key, value[key], ancestors)
    if (json !== undefined) members += `${members && ','}${write(key, ancestors)}:${json}`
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
  // The built-in parser is much faster, and exact up to 15 digits.
  if (!/(?<![\d."])\d{16}/.test(json)) return JSON.parse(json)
  return parse(json, null, { parseNumber, onDuplicateKey: ({ newValue }) => newValue })
}

/** @param {string} text */
const parseNumber = (text) =>
  /^-?\d+$/.test(text) && !Number.isSafeInteger(Number(text)) ? BigInt(text) : Number(text)

/**
 * Joins items that are already encoded into a JSON array.
 * @param {{ json: string }[]} items
 */
export const jsonArray = (items) => `[${items.map(({ json }) => json).join(',')}]`
