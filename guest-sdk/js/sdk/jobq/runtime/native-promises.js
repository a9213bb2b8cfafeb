// Installs the runtime's `Promise`, and closes every other way to create a native one, which would never settle.
// This module runs first, because polyfills keep a reference to `Promise`.

import { queueMicrotask } from './microtasks.js'
import { Promise } from './promise.js'

/** The engine's `eval`, which accepts any code. */
export const nativeEval = globalThis.eval

/** Asynchronous functions and `import()`. The build compiles them away, but can't see code that is made at run time. */
const ASYNC_SYNTAX = /\basync(\s*[(*]|\s+[\w$#]+\s*(=>|[(*])|\s+function\b|\s*\[)|\bimport\s*\(/

function rejectAsyncSource(compiler) {
  const check = (sources) => {
    if (sources.some((source) => typeof source === 'string' && ASYNC_SYNTAX.test(source))) {
      throw new EvalError('code passed to eval or Function cannot use `async` or `import()`: move it to a module')
    }
    return sources
  }
  return new Proxy(compiler, {
    apply: (target, receiver, sources) => Reflect.apply(target, receiver, check(sources)),
    construct: (target, sources, subclass) => Reflect.construct(target, check(sources), subclass),
  })
}

async function fromAsync(items, map, receiver) {
  const values = []
  const isIterable = Symbol.asyncIterator in Object(items) || Symbol.iterator in Object(items)
  for await (const item of isIterable ? items : Array.from(items)) {
    values.push(map === undefined ? item : await map.call(receiver, item, values.length))
  }
  return values
}

for (const prototype of [Function.prototype, Object.getPrototypeOf(function* () {})]) {
  Object.defineProperty(prototype, 'constructor', { value: rejectAsyncSource(prototype.constructor) })
}
Object.assign(globalThis, {
  Promise,
  queueMicrotask,
  eval: rejectAsyncSource(nativeEval),
  Function: Function.prototype.constructor,
})
Array.fromAsync = fromAsync
delete globalThis.AsyncDisposableStack
delete globalThis.wit
