// Decides what happens to the imports that can't be bundled.

import { isBuiltin } from 'node:module'
import { relative } from 'node:path'
import { packageOf } from './application.js'
import { NODE_MODULES } from './node-modules.js'

/** The packages that find a native addon at run time. */
const ADDON_LOADERS = ['bindings', 'node-gyp-build', 'node-gyp-build-optional-packages', '@mapbox/node-pre-gyp']

/** The namespace of the modules that stand in for those of Node that the engine lacks. */
const LACKING = 'unavailable'

const OUTSIDE = 'To run a handler outside the sandbox, add `handler = "external"` to its [jobs.NAME] in jobq.toml'

/** Marks the plugin's own calls of `resolve`, which would otherwise reach the plugin again. */
const PROBE = Symbol('probe')

const refusal = (text) => ({ errors: [{ text }] })

/** An esbuild plugin. It adds to `addons` an `importer` and a `message` for each file that loads a native addon. */
export function importRules(root, addons) {
  function noteAddon({ importer }) {
    const file = relative(root, importer)
    const problem = `${packageOf(file) ?? file} loads a native addon, which is not available in the sandbox`
    addons.push({ importer: file, message: `${problem}; code that uses it fails. ${OUTSIDE}` })
  }

  const isInDependency = ({ importer }) => packageOf(relative(root, importer)) !== undefined

  function resolveBuiltin(request) {
    const name = request.path.replace(/^node:/, '')
    const path = `node:${name}`
    if (NODE_MODULES.includes(name) || request.namespace === LACKING) return { path, external: true }
    if (!isInDependency(request)) return refusal(`${path} is not available in the sandbox. ${OUTSIDE}`)

    // Most dependencies use such a module only for an optional feature, so there is no warning. The engine refuses to
    // import it, but `require` returns a placeholder, which names the problem and the remedy if it is ever called.
    return { path, namespace: LACKING, sideEffects: false }
  }

  /** Leaves native addons and a dependency's missing modules to the engine, which throws as Node does. */
  async function resolveAtRunTime(request, esbuild) {
    const { path, importer, kind, resolveDir } = request
    const found = await esbuild.resolve(path, { importer, kind, resolveDir, pluginData: PROBE })
    const isAddon = found.path.endsWith('.node')
    const isMissing = found.errors.length > 0
    if (isAddon || ADDON_LOADERS.includes(path)) noteAddon(request)
    if (isAddon || (isMissing && isInDependency(request))) return { path, external: true }
    return undefined
  }

  return {
    name: 'jobq',
    setup(esbuild) {
      esbuild.onResolve({ filter: /./ }, (request) => {
        const { path, kind, pluginData } = request
        if (pluginData === PROBE) return undefined
        if (path === 'jobq-sdk') return { path, external: true }
        if (path === 'jobq-sdk/testing') return refusal('jobq-sdk/testing is for tests, not for handlers')
        if (path === 'jobq') return refusal("import from 'jobq-sdk': on npm, `jobq` is an unrelated project")
        if (path.endsWith('.node') && kind === 'import-statement') {
          return refusal(`a native addon is not available in the sandbox. ${OUTSIDE}`)
        }
        if (path.startsWith('node:') || isBuiltin(path)) return resolveBuiltin(request)
        if (kind === 'require-call' || kind === 'dynamic-import') return resolveAtRunTime(request, esbuild)
        return undefined
      })
      esbuild.onLoad({ filter: /./, namespace: LACKING }, ({ path }) => ({
        contents: `module.exports = require(${JSON.stringify(path)})`,
      }))
    },
  }
}
