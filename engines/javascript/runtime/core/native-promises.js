// Installs the runtime's `Promise`, and closes every other way to create a native one, which would never settle.
// This module runs before the polyfills, because they keep a reference to `Promise`.

import { queueMicrotask } from './microtasks.js'
import { Promise } from './promise.js'

/** The engine's `eval`, which accepts any code. */
export const nativeEval = globalThis.eval

const NativeGeneratorFunction = function* () {}.constructor

function compiles(sources) {
  try {
    NativeGeneratorFunction(...sources)
    return true
  } catch {
    return false
  }
}

/**
 * Whether code has an `async` function or an `import()`. The build compiles those away, but can't see code that is made
 * at run time. An escaped letter makes a keyword a syntax error, and changes nothing in a string or a comment.
 */
function isAsynchronous(sources) {
  const escaped = sources.map((source) => source.replace(/\b(async|import)\b/g, escapeLastLetter))
  return escaped.some((source, i) => source !== sources[i]) && !compiles(escaped) && compiles(sources)
}

const escapeLastLetter = (word) => `${word.slice(0, -1)}\\u00${word.at(-1).charCodeAt(0).toString(16)}`

function rejectAsyncSource(compiler) {
  const check = (sources) => {
    if (isAsynchronous(sources.map(String))) {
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
