// Builds the engine: a component with QuickJS and the runtime, but no handler yet. That takes seconds, so it is cached.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { STATUS_CODES } from 'node:http'
import { resolve } from 'node:path'
import { BuildError } from './build-error.js'
import { bundle, virtualModule } from './bundle.js'
import { fingerprint, isCurrent } from './fingerprint.js'
import { intlModule, plainSpacesInDates } from './intl.js'

const ENGINE = '.jobq/engine.wasm'
const STAMP = '.jobq/engine.fingerprint'

/** Returns the engine for a project's settings. */
export async function buildEngine({ locales }) {
  const sources = fingerprint([...filesIn('jobq'), ...filesIn('wit')], locales.join())
  // The stamp covers the engine too, so one that is missing or half written is rebuilt.
  const stamp = () => fingerprint([ENGINE], sources)
  if (isCurrent(STAMP, stamp())) return readFileSync(ENGINE)

  const { componentize } = await import('componentize-qjs')
  const jsSource = await bundleRuntime(locales)
  // `sync` avoids the asynchronous component ABI, which jobq doesn't enable.
  const { component } = await componentize({ witPath: 'wit', world: 'js-handler', jsSource, sync: true }).catch(
    (error) => {
      throw new BuildError(`the engine could not be built: ${error.message}`)
    },
  )
  writeFileSync(ENGINE, component)
  writeFileSync(STAMP, stamp())
  return component
}

async function bundleRuntime(locales) {
  const [{ text }] = await bundle({
    entryPoints: ['jobq/runtime/main.js'],
    format: 'esm',
    // The browser builds of polyfills only re-export the globals that they are meant to provide here.
    platform: 'neutral',
    mainFields: ['module', 'main'],
    // The engine keeps the source of every function in memory.
    minify: true,
    tsconfigRaw: {},
    external: ['jobq:*', 'wasi:*'],
    alias: {
      'node:async_hooks': './jobq/node/async-hooks.js',
      'formdata-node': './jobq/node_modules/formdata-node/lib/form-data.js',
    },
    plugins: [
      virtualModule('#intl', intlModule(locales), resolve('jobq/intl')),
      plainSpacesInDates,
      virtualModule('#status-codes', `export default ${JSON.stringify(STATUS_CODES)}`),
    ],
  })
  return text
}

function filesIn(directory) {
  return readdirSync(directory, { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules')
    .flatMap((entry) => (entry.isDirectory() ? filesIn(`${directory}/${entry.name}`) : `${directory}/${entry.name}`))
}
