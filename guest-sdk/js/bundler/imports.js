// Decides what happens to the imports that can't be bundled.

import { isBuiltin } from 'node:module'
import { relative } from 'node:path'
import { packageOf } from './application.js'
import { NODE_MODULES } from './node-modules.js'

/** The packages that find a native addon at run time. */
const ADDON_LOADERS = ['bindings', 'node-gyp-build', 'node-gyp-build-optional-packages', '@mapbox/node-pre-gyp']

/** The namespace of the modules that stand in for those of Node that the engine lacks. */
const LACKING = 'unavailable'

/** Marks the plugin's own calls of `resolve`, which would otherwise reach the plugin again. */
const PROBE = Symbol('probe')

/** An esbuild plugin. It adds to `limitations` an `importer` and a `message` for each import that fails when used. */
export function importRules(root, limitations) {
  function limit({ importer }, what) {
    const file = relative(root, importer)
    const message = `${packageOf(file) ?? file} ${what}, which is not available in a handler; code that uses it fails`
    limitations.push({ importer: file, message })
  }

  const isInDependency = ({ importer }) => packageOf(relative(root, importer)) !== undefined

  function resolveBuiltin(request) {
    const name = request.path.replace(/^node:/, '')
    const path = `node:${name}`
    if (NODE_MODULES.includes(name) || request.namespace === LACKING) return { path, external: true }
    if (!isInDependency(request)) return { errors: [{ text: `${path} is not available in a handler` }] }

    // A dependency may never use the module. The engine refuses to import it, but `require` returns a placeholder.
    limit(request, `imports ${path}`)
    return { path, namespace: LACKING, sideEffects: false }
  }

  /** Leaves native addons and a dependency's missing modules to the engine, which throws as Node does. */
  async function resolveAtRunTime(request, esbuild) {
    const { path, importer, kind, resolveDir } = request
    const found = await esbuild.resolve(path, { importer, kind, resolveDir, pluginData: PROBE })
    const isAddon = found.path.endsWith('.node')
    const isMissing = found.errors.length > 0
    if (isAddon || ADDON_LOADERS.includes(path)) limit(request, 'loads a native addon')
    if (isAddon || (isMissing && isInDependency(request))) return { path, external: true }
    return undefined
  }

  return {
    name: 'jobq',
    setup(esbuild) {
      esbuild.onResolve({ filter: /./ }, (request) => {
        const { path, kind, pluginData } = request
        if (pluginData === PROBE) return undefined
        if (path === 'jobq') return { path, external: true }
        if (path === 'jobq/testing') return { errors: [{ text: 'jobq/testing is for tests, not for handlers' }] }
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
