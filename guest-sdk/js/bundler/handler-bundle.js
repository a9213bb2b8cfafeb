// Bundles the handler and its dependencies into the script that runtime/application.js compiles.

import { createRequire, isBuiltin } from 'node:module'
import { resolve, sep } from 'node:path'
import * as sdk from '../index.js'
import { BUILTINS, unavailable } from '../node/availability.js'
import { bundle } from './bundle.js'
import { lines } from './mappings.js'

/** Modules that are only bundled if they are imported, because a larger engine makes every attempt slower. */
const ON_DEMAND = {
  path: "require('path-browserify')",
  stream: "require('./node/stream.cjs')",
  'stream/promises': "{ ...require('readable-stream').promises }",
  string_decoder: "require('string_decoder/lib/string_decoder.js')",
}

/** Returns a script that evaluates to `{ load, sources }`: a function that runs the bundle, and its line table. */
export async function bundleHandler(entry) {
  const files = await bundle({
    entryPoints: [entry],
    // A package's browser or worker build needs only web APIs, which the runtime has.
    platform: 'browser',
    mainFields: ['browser', 'module', 'main'],
    conditions: ['worker', 'module'],
    // For browsers, esbuild would otherwise replace this variable with a constant.
    define: { 'process.env.NODE_ENV': 'process.env.NODE_ENV' },
    format: 'cjs',
    // The engine keeps the source of every function in memory. Names are kept for stack traces.
    minifyWhitespace: true,
    banner: { js: '({ load(require, module) { "use strict";' },
    outfile: 'bundle.js',
    sourcemap: 'external',
    sourcesContent: false,
    external: ['jobq:runtime'],
    inject: ['jobq/web/dom-parser.js'],
    plugins: [sharedSdk, nodeBuiltins],
  })
  const { text } = files.find(({ path }) => path.endsWith('.js'))
  const map = JSON.parse(files.find(({ path }) => path.endsWith('.map')).text)
  const table = Buffer.from(new Int32Array(lines(map.mappings)).buffer).toString('base64')
  return `${text}}, sources: ${JSON.stringify({ names: map.sources, lines: table })} })`
}

/** Links jobq/index.js to the copy inside the engine, so that `instanceof` works for the errors that it throws. */
const sharedSdk = {
  name: 'shared-sdk',
  setup(esbuild) {
    const contents = `export const { ${Object.keys(sdk)} } = require('jobq:runtime').sdk`
    esbuild.onLoad({ filter: /jobq[\\/]index\.js$/ }, ({ path }) =>
      path === resolve('jobq/index.js') ? { contents } : null,
    )
  },
}

/**
 * Links Node's modules to the runtime's. Importing one that it lacks is an error in the project's own code. In a
 * dependency, which may never use the import, it only fails on first use.
 */
const nodeBuiltins = {
  name: 'node-builtins',
  setup(esbuild) {
    esbuild.onResolve({ filter: /^(node:)?[a-z_0-9]+(\/[a-z]+)?$/ }, async ({ path, pluginData, ...origin }) => {
      if (!isBuiltin(path) || pluginData === nodeBuiltins) return null
      const name = path.replace('node:', '')
      if (!BUILTINS.includes(name)) {
        if (!origin.importer.split(sep).includes('node_modules')) return { errors: [{ text: unavailable(name) }] }
        // The package may replace the module in its `browser` field.
        const { errors } = await esbuild.resolve(path, { ...origin, pluginData: nodeBuiltins })
        if (errors.length === 0) return null
      }
      return { path: name, namespace: 'node' }
    })
    // The trailing slash asks for the npm package, whose `nextTick` is only a timer.
    esbuild.onResolve({ filter: /^process\/$/ }, () => ({ path: 'process', namespace: 'node' }))
    esbuild.onLoad({ filter: /./, namespace: 'node' }, ({ path }) => {
      if (path in ON_DEMAND) return { contents: `module.exports = ${ON_DEMAND[path]}`, resolveDir: resolve('jobq') }
      const members = JSON.stringify(Object.keys(createRequire(import.meta.url)(`node:${path}`)))
      return { contents: `module.exports = require('jobq:runtime').builtin('${path}', ${members})` }
    })
  },
}
