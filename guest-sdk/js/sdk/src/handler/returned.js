// The JSON of what a handler or a step has returned.

import { encode, UnfinishedValue } from '../values/json.js'

/**
 * @param {any} value
 * @param {string} name what errors call the value
 * @throws {TypeError} if it can't be stored
 */
export function encodeReturned(value, name) {
  const isIterator = typeof value?.next === 'function' && (Symbol.iterator in value || Symbol.asyncIterator in value)
  if (isIterator || typeof value === 'function') {
    throw new UnfinishedValue("it is a function or an iterator, whose code hasn't run; use an `async` function")
  }
  return encode(value, name)
}
