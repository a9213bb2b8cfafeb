// Bundles runtime/ with the Node modules of wasm-rquickjs, and prints the module that src/runtime.rs starts.

import { readFileSync } from 'node:fs'
import { METHODS, STATUS_CODES } from 'node:http'
import { resolve } from 'node:path'
import { build } from 'esbuild'
import { NODE_MODULES } from '../bundler/node-modules.js'

const UPSTREAM = 'vendor/wasm-rquickjs/skeleton/src/builtin'
const UPSTREAM_PREFIX = '__wasm_rquickjs_builtin/'

/** The modules that are written here, because they depend on the event loop or the host. */
const OWN = {
  async_hooks: 'runtime/node/async-hooks.js',
  net: 'runtime/node/network/net.js',
  process: 'runtime/node/process.js',
  timers: 'runtime/node/timers.js',
  'timers/promises': 'runtime/node/timers-promises.js',
  tls: 'runtime/node/network/tls.js',
  [`${UPSTREAM_PREFIX}http_blob`]: 'runtime/web/blob.js',
  [`${UPSTREAM_PREFIX}streams`]: 'node_modules/web-streams-polyfill/dist/ponyfill.mjs',
  'formdata-node': 'node_modules/formdata-node/lib/form-data.js',
}

/** The files of wasm-rquickjs whose name isn't that of their module with underscores for slashes. */
const RENAMED = {
  'base64-js': 'base64',
  crypto: 'web-crypto',
  'internal/webstreams/util': 'internal/webstreams_util',
  web_crypto: 'web-crypto',
}

/** The modules that are a part of another one, as source text. */
const PARTS = {
  'assert/strict': "import assert from 'node:assert'; export default assert.strict",
  http: "export { http as default } from './runtime/node/network/http.js'",
  https: "export { https as default } from './runtime/node/network/http.js'",
  'path/posix': "import path from 'node:path'; export default path.posix",
  'path/win32': "import path from 'node:path'; export default path.win32",
  'stream/web': `export * from 'web-streams-polyfill'
    export * from './runtime/web/compression.js'
    export { TextDecoderStream, TextEncoderStream } from '${UPSTREAM_PREFIX}encoding'`,
  'util/types': "import util from 'node:util'; export default util.types",
}

/** Returns the text of a generated module, or undefined. */
function generated(name) {
  const json = (value) => `export default ${JSON.stringify(value)}`
  if (name.endsWith('_native')) {
    return `module.exports = require('./runtime/node/upstream-natives.js').natives['${name.slice(UPSTREAM_PREFIX.length)}']`
  }
  if (name === '#native') return 'export const { attempt, http, interpreter, intl, io, modes, reuse, sockets, upstream, workflow } = native'
  if (name === '#implementations') return implementations()
  if (name === '#node-globals') return json(Object.getOwnPropertyNames(globalThis))
  if (name === '#methods') return json(METHODS)
  if (name === '#status-codes') return json(STATUS_CODES)
  return PARTS[name]
}

/** A module whose default export has what `require` returns for each module. runtime/node/modules.js adds `module`. */
function implementations() {
  const names = NODE_MODULES.filter((name) => name !== 'module')
  const imports = names.map((name, index) => `import * as m${index} from 'node:${name}'`)
  const entries = names.map((name, index) => `'${name}': exportsOf(m${index})`)
  return `${imports.join('\n')}
    const exportsOf = (namespace) => namespace.default ?? { ...namespace }
    export default { ${entries} }`
}

function upstreamFile(name) {
  const file = RENAMED[name] ?? (name.startsWith('internal/') ? name : name.replace('/', '_'))
  return resolve(UPSTREAM, `${file}.js`)
}

const modules = {
  name: 'modules',
  setup(esbuild) {
    esbuild.onResolve({ filter: /^[^.]/ }, ({ path, kind }) => {
      const name = path.replace(/^node:/, '')
      if (kind === 'entry-point') return undefined
      if (name.startsWith('#sdk/')) return { path: resolve('../sdk/src', name.slice('#sdk/'.length)) }
      if (name in OWN) return { path: resolve(OWN[name]) }
      if (generated(name) !== undefined) return { path: name, namespace: 'generated' }
      if (name.startsWith(UPSTREAM_PREFIX)) return { path: upstreamFile(name.slice(UPSTREAM_PREFIX.length)) }
      if ([...NODE_MODULES, 'base64-js'].includes(name)) return { path: upstreamFile(name) }
      return undefined
    })
    esbuild.onLoad({ filter: /./, namespace: 'generated' }, ({ path }) => ({ contents: generated(path), resolveDir: '.' }))
    // These implement the proposal to keep the trailing zeros of a decimal string, which Node doesn't.
    esbuild.onLoad({ filter: /intl-(numberformat|pluralrules).polyfill-force/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replace(
        /\bstringDigitCount,\s+stringFractionDigitCount\b/g,
        'stringDigitCount: 0, stringFractionDigitCount: 0',
      ),
    }))
    // CLDR puts a narrow no-break space before AM and PM, which Node replaces with a plain one.
    esbuild.onLoad({ filter: /intl-datetimeformat.locale-data/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replace(/\u202f|\\+u202f/gi, ' '),
    }))
  },
}

const { outputFiles } = await build({
  entryPoints: ['runtime/main.js'],
  bundle: true,
  write: false,
  format: 'cjs',
  // The browser builds of polyfills only re-export the globals that they are meant to provide here.
  platform: 'neutral',
  mainFields: ['module', 'main'],
  target: 'es2024',
  // Scripts can see the names of classes and functions.
  keepNames: true,
  legalComments: 'none',
  tsconfigRaw: {},
  logOverride: { 'import-is-undefined': 'silent' },
  banner: { js: 'export default function start(native) { const module = {};' },
  footer: { js: 'return { ...module.exports } }' },
  plugins: [modules],
})
process.stdout.write(outputFiles[0].text)
