// Finds and imports the handlers that the worker command runs.

import { existsSync } from 'node:fs'
import { createRequire, Module } from 'node:module'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

import { register as registerCommonJs } from 'tsx/cjs/api'
import { register as registerModules } from 'tsx/esm/api'

import * as sdk from '../index.js'
import { UsageError } from './usage-error.js'

/** @import { Handler } from '../handler/types.js' */
/** @import { Project } from './project.js' */

const EXTENSIONS = ['ts', 'js', 'mts', 'mjs', 'cts', 'cjs', 'tsx', 'jsx']

/**
 * Returns the external types that have a handler in `dir`. Other workers run the rest. No other file is ever imported
 * as a handler, because its code is meant for the sandbox.
 * @param {Project} project
 * @param {string} dir
 */
export function externalTypes(project, dir) {
  if (!existsSync(project.file)) {
    const remedy = 'Use `--config`, or name the job types to run'
    throw new UsageError(`cannot read ${project.file}: there is no such file. ${remedy}`)
  }
  const types = project.externalTypes().filter((type) => filesOf(dir, type).length > 0)
  if (types.length === 0) {
    throw new UsageError(
      `no JavaScript or TypeScript handler in ${dir} is external: ` +
        `add \`handler = "external"\` to its [jobs.NAME] in ${project.file}`,
    )
  }
  return types
}

/**
 * @param {string} dir
 * @param {string[]} types
 * @returns {Promise<Map<string, Handler>>}
 */
export async function loadHandlers(dir, types) {
  // tsx accepts what the sandbox's bundler does, because both use esbuild: TypeScript, JSX, `paths`, and imports
  // without an extension.
  registerModules()
  registerCommonJs()
  shareWithCommonJs()
  const handlers = new Map()
  for (const type of types) handlers.set(type, await loadHandler(dir, type))
  return handlers
}

/**
 * Makes `require('jobq-sdk')` return the worker's own copy. tsx would compile a second one, whose answers and errors
 * the worker wouldn't recognize.
 */
function shareWithCommonJs() {
  const require = createRequire(import.meta.url)
  const filename = require.resolve('../index.js')
  require.cache[filename] = Object.assign(new Module(filename), { filename, exports: sdk, loaded: true })
}

/**
 * @param {string} dir
 * @param {string} type
 */
async function loadHandler(dir, type) {
  const [file, other] = filesOf(dir, type)
  if (file === undefined) throw new UsageError(`\`${type}\` has no handler: expected ${join(dir, type)}.ts or .js`)
  if (other !== undefined) throw new UsageError(`${file} and ${other} both handle \`${type}\`: rename or delete one`)

  const exported = await import(pathToFileURL(resolve(file)).href).catch((cause) => {
    throw new UsageError(`${file} cannot be loaded`, { cause })
  })
  // In a CommonJS package, the exports are the module's default.
  const handle = exported.handle ?? exported.default?.handle
  if (typeof handle !== 'function') {
    throw new UsageError(`${file} doesn't export \`handle\`: write \`export async function handle(payload, ctx)\``)
  }
  return handle
}

/** @type {(dir: string, type: string) => string[]} */
const filesOf = (dir, type) => EXTENSIONS.map((extension) => join(dir, `${type}.${extension}`)).filter(existsSync)
