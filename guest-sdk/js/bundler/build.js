// Bundles some handlers of an application, each into a script. jobq copies this directory to its cache, and runs:
//
//     node build.js HANDLER_DIR PLUGIN_DIR FILE... [--watch]
//
// The application is the nearest directory above HANDLER_DIR with a package.json. Messages go to stderr. The
// bundles go to stdout as a JSON array, and the exit status is 1 if a handler failed. New bundles are written to
// PLUGIN_DIR/.staged. With `--watch`, they go directly to PLUGIN_DIR, on every change until stdin is closed,
// and stdout gets an empty line after the first round.
//
// The first run installs esbuild next to this file.

import { parseArgs } from 'node:util'
import { Application } from './application.js'
import { BuildError } from './build-error.js'
import { install } from './install.js'

const { values, positionals } = parseArgs({ options: { watch: { type: 'boolean' } }, allowPositionals: true })
const [handlerDir, pluginDir, ...files] = positionals

try {
  const application = new Application(handlerDir, pluginDir, files)
  install('.', 'esbuild')
  // These modules import esbuild, which may only just have been installed.
  if (values.watch) {
    const { watch } = await import('./watch.js')
    await watch(application)
  } else {
    const { buildAll } = await import('./build-handler.js')
    const bundles = await buildAll(application)
    console.log(JSON.stringify(bundles.filter(Boolean)))
    if (bundles.includes(undefined)) process.exitCode = 1
  }
} catch (error) {
  BuildError.report(error)
  process.exitCode = 1
}
