// The value of a step, as it is stored.

import { isUnfinishedWork } from './answers.js'
import { stringifyJson } from './json.js'

/** The types whose content JSON would silently lose, and what to return instead. */
const REMEDIES = {
  ArrayBuffer: 'return base64 text',
  Blob: 'return base64 text',
  Map: 'return `[...map]`',
  Promise: 'await it, or use `Promise.all`',
  Set: 'return `[...set]`',
  Uint8Array: 'return base64 text',
}

/** A step's value as JSON, in which `undefined` is null. Throws if it can't be stored. */
export function serializeStepValue(value) {
  if (isUnfinishedWork(value)) throw new TypeError('it is a function or an iterator; use an `async` function')
  return stringifyJson(value, replace) ?? 'null'
}

function replace(value) {
  const type = value?.[Symbol.toStringTag]
  if (type === undefined) return value
  // A step often returns its request. The body can't be stored, but later code may test the status.
  if (type === 'Response') return { ok: value.ok, status: value.status, statusText: value.statusText }
  if (Object.hasOwn(REMEDIES, type)) throw new TypeError(`it contains a value of type ${type}; ${REMEDIES[type]}`)
  return value
}
