// The modules that a script can import or require: `jobq-sdk`, and those of Node.

import IMPLEMENTATIONS from '#implementations'
import { interpreter } from '#native'
import * as sdk from '../script/sdk.js'
// The modules and members of Node 20. Libraries use these without a test, so a missing one gets a placeholder. They
// test for later members, such as `zlib.createZstdDecompress`, and a placeholder would disable their fallbacks.
import NODE_EXPORTS from './exports.json'
import { process } from './process.js'
import { placeholder, unavailable } from './unavailable.js'

/** Libraries test for the members of these modules and have fallbacks, which a placeholder would disable. */
const FEATURE_TESTED = ['buffer', 'console', 'constants', 'events', 'process']

/** Members that wasm-rquickjs only imitates. */
const IMITATIONS = {
  dns: ['setServers'],
  'dns/promises': ['setServers'],
  fs: ['statfs', 'statfsSync'],
  'fs/promises': ['statfs'],
  os: ['setPriority'],
  path: ['matchesGlob'],
  'path/win32': ['matchesGlob'],
  perf_hooks: ['PerformanceObserver'],
  util: ['parseArgs'],
  worker_threads: ['BroadcastChannel', 'moveMessagePortToContext', 'Worker'],
}

const nodeModule = {
  builtinModules: Object.keys(NODE_EXPORTS),
  createRequire: () => requireModule,
  isBuiltin: (specifier) => Object.hasOwn(NODE_EXPORTS, withoutPrefix(specifier)),
}

/** What `require` returns for each of Node's modules that has been used or exists in the engine. */
const modules = new Map(Object.entries({ ...IMPLEMENTATIONS, module: nodeModule }))
const available = new Set(modules.keys())

const withoutPrefix = (specifier) => specifier.replace(/^node:/, '')

/** Declares all modules to QuickJS, so that they are in the engine's snapshot. */
export function defineModules() {
  defineModule('jobq-sdk', sdk, Object.keys(sdk))
  for (const [name, exports] of modules) {
    for (const member of IMITATIONS[name] ?? []) delete exports[member]
    const members = [...new Set([...NODE_EXPORTS[name], ...Object.keys(exports)])].filter(isExportName)
    const complete = FEATURE_TESTED.includes(name) ? Object.create(exports) : exports
    addPlaceholders(name, complete)
    defineModule(`node:${name}`, exports, members, complete)
  }
  // The host resolves all names.
  for (const name of ['dns', 'dns/promises']) {
    modules.get(name).Resolver.prototype.setServers = placeholder(`${name}.Resolver.setServers`)
  }
  process.getBuiltinModule = (specifier) => (nodeModule.isBuiltin(specifier) ? requireModule(specifier) : undefined)
}

const isExportName = (name) => /^[A-Za-z_$][\w$]*$/.test(name) && name !== 'default'

function defineModule(specifier, exports, members, source = exports) {
  const bindings = members.map((name) => `const _${name} = source.${name}; export { _${name} as ${name} }`)
  const code = ['const [exports, source] = import.meta.exports', 'export default exports', ...bindings].join('\n')
  interpreter.defineModule(specifier, code, [exports, source])
}

function addPlaceholders(name, exports) {
  for (const member of NODE_EXPORTS[name]) {
    if (!(member in exports)) exports[member] = placeholder(`${name}.${member}`)
  }
  return exports
}

/** Returns the name under which QuickJS knows an imported module. */
export function resolveImport(specifier) {
  const name = withoutPrefix(specifier)
  if (specifier === 'jobq-sdk') return specifier
  if (available.has(name)) return `node:${name}`
  const message = nodeModule.isBuiltin(name) ? unavailable(name) : notFound(specifier)
  throw Object.assign(new Error(message), { code: 'ERR_MODULE_NOT_FOUND', specifier })
}

/** Unlike `import`, this accepts the modules that the engine lacks, because a library may never use them. */
function requireModule(specifier) {
  if (specifier === 'jobq-sdk') return sdk
  const name = withoutPrefix(specifier)
  if (!nodeModule.isBuiltin(name)) throw Object.assign(new Error(notFound(specifier)), { code: 'MODULE_NOT_FOUND' })
  if (!modules.has(name)) modules.set(name, addPlaceholders(name, {}))
  return modules.get(name)
}

requireModule.cache = {}
requireModule.resolve = (specifier) => {
  requireModule(specifier)
  return specifier
}

function notFound(specifier) {
  // That is the SDK's name in Python, and bundling wouldn't help.
  if (specifier === 'jobq') return "Cannot find module 'jobq': import from 'jobq-sdk'"
  return (
    `Cannot find module '${specifier}': it is not available in the sandbox, where a script can import only 'jobq-sdk' ` +
    "and Node's modules. To use JavaScript packages or other files, import them by a literal name, and bundle the " +
    'handler with `jobq plugin build`'
  )
}
