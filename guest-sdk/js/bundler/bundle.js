// The esbuild settings that the runtime and the handler share.

import { build } from 'esbuild'
import { BuildError } from './build-error.js'

const OPTIONS = {
  bundle: true,
  write: false,
  logLevel: 'warning',
  target: 'es2024',
  // The engine never runs the reactions of its own promises, so everything that creates one is compiled to generators
  // and the global `Promise`, which is runtime/promise.js.
  supported: { 'async-await': false, 'async-generator': false, 'for-await': false, 'dynamic-import': false },
  keepNames: true,
}

/** Runs esbuild, which prints its own errors and warnings. Returns the output files. */
export async function bundle(options) {
  try {
    return (await build({ ...OPTIONS, ...options })).outputFiles
  } catch (error) {
    if (error.errors === undefined) throw error
    const hasTopLevelAwait = error.errors.some(({ text }) => text.startsWith('Top-level await'))
    throw new BuildError(hasTopLevelAwait ? 'move top-level `await` into the handler' : 'the code could not be bundled')
  }
}

/** A plugin that provides the module `specifier` from source text. Its imports are relative to `resolveDir`. */
export function virtualModule(specifier, contents, resolveDir) {
  return {
    name: specifier,
    setup(esbuild) {
      esbuild.onResolve({ filter: new RegExp(`^${specifier}$`) }, ({ path }) => ({ path, namespace: specifier }))
      esbuild.onLoad({ filter: /./, namespace: specifier }, () => ({ contents, resolveDir }))
    },
  }
}
