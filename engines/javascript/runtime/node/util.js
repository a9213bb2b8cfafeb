// `node:util`: the functions that libraries commonly call.

import { format as formatValues, inspect as inspectValue } from '../attempt/inspect.js'
import * as timerPromises from './timer-promises.js'

export { TextDecoder, TextEncoder } from '../web/encoding.js'

export const format = (...values) => formatValues(values)
export const inspect = Object.assign((value) => inspectValue(value), {
  custom: Symbol.for('nodejs.util.inspect.custom'),
})

export function inherits(subclass, superclass) {
  subclass.super_ = superclass
  Object.setPrototypeOf(subclass.prototype, superclass.prototype)
}

export function deprecate(callback, message) {
  let hasWarned = false
  return function deprecated(...args) {
    if (!hasWarned) console.warn(`DeprecationWarning: ${message}`)
    hasWarned = true
    return new.target === undefined ? callback.apply(this, args) : Reflect.construct(callback, args, new.target)
  }
}

export function promisify(original) {
  return (
    original[promisify.custom] ??
    function promisified(...args) {
      return new Promise((resolve, reject) => {
        original.call(this, ...args, (error, value) => (error ? reject(error) : resolve(value)))
      })
    }
  )
}

promisify.custom = Symbol.for('nodejs.util.promisify.custom')
setTimeout[promisify.custom] = timerPromises.setTimeout
setImmediate[promisify.custom] = timerPromises.setImmediate
