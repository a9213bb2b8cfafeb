// The bundle of the handler, which toolchain/snapshot.js loads into the engine.

import { useSources } from '../attempt/source-map.js'
import * as sdk from '../index.js'
import { builtin } from '../node/builtins.js'
import { nativeEval } from './native-promises.js'

/** Runs the top level of the bundle, as a CommonJS module. */
let load

/** The handler, once the top level has run. */
export let handle

export function compileApplication(script) {
  const compiled = nativeEval(script)
  load = compiled.load
  useSources(compiled.sources)
}

/** Runs the top level of the bundle and returns the handler. */
export function loadApplication() {
  const module = { exports: {} }
  load(link, module)
  const { exports } = module
  if (typeof exports?.handle !== 'function') {
    throw new TypeError('the handler must be a named export: write `export async function handle(job, ctx)`')
  }
  load = undefined
  handle = exports.handle
  return handle
}

/** The bundle's `require`. esbuild also calls it for imports whose name is only known at run time. */
function link(specifier) {
  if (specifier === 'jobq:runtime') return { sdk, builtin }
  const message = `Cannot find module '${specifier}': only modules that are imported by a literal name are bundled`
  throw Object.assign(new Error(message), { code: 'MODULE_NOT_FOUND' })
}
