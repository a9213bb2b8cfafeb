// Builds NAME.wasm from the handler in the parent directory.
// `jobq plugin build` runs this as `node jobq/build.js NAME`.

import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { BuildError } from './toolchain/build-error.js'
import { install } from './toolchain/install.js'
import { readSettings } from './toolchain/settings.js'
import { typeCheck } from './toolchain/type-check.js'

async function build(name) {
  if (name === undefined) throw new BuildError('the name of the plugin is missing: run `jobq plugin build`')
  process.chdir(fileURLToPath(new URL('..', import.meta.url)))
  mkdirSync('.jobq', { recursive: true })

  const settings = readSettings()
  install('jobq', { pinned: true })
  if (settings.locales.length > 0) install('jobq/intl', { pinned: true })
  if (settings.hasDependencies) install('.', { pinned: false })

  const isTypeScript = existsSync('handler.ts')
  const [, component] = await Promise.all([
    isTypeScript && typeCheck(),
    compile(isTypeScript ? 'handler.ts' : 'handler.js', settings),
  ])
  writeFileSync(`.jobq/${name}.tmp`, component)
  renameSync(`.jobq/${name}.tmp`, `${name}.wasm`)
  console.log(`${name}.wasm: ${(component.length / 1e6).toFixed(1)} MB`)
}

async function compile(entry, settings) {
  // These modules import the tools that have just been installed.
  const { buildEngine } = await import('./toolchain/engine.js')
  const { bundleHandler } = await import('./toolchain/handler-bundle.js')
  const { snapshot } = await import('./toolchain/snapshot.js')

  const [script, engine] = await Promise.all([bundleHandler(entry), buildEngine(settings)])
  const { component, deferredBecause } = snapshot(engine, script)
  if (deferredBecause !== undefined) {
    console.log(`note: top-level code ${deferredBecause}, so it runs in every attempt instead of once at build time`)
  }
  return component
}

try {
  await build(process.argv[2])
} catch (error) {
  if (!(error instanceof BuildError)) throw error
  console.error(`error: ${error.message}`)
  process.exitCode = 1
}
