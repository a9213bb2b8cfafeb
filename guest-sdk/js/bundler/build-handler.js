// Takes handlers from their sources to the plugin directory, and prints what goes wrong.

import { BuildError } from './build-error.js'
import { BuildRecord } from './build-record.js'
import { bundle } from './bundle.js'
import { layoutOf } from './layout.js'
import { warnAboutLeftovers, writeBundle } from './plugin-dir.js'

/** Builds and stages every handler. Returns `{ file, bytes, changed, staged }` for each, or undefined after an error. */
export async function buildAll(application) {
  const handlers = application.handlers()
  const locales = application.locales()
  warnAboutLeftovers(application, handlers)

  const options = { locales, warn: warnOnce() }
  const layout = layoutOf(application)
  const bundles = []
  // esbuild uses every core for one bundle, so building several at once would only take more memory.
  for (const handler of handlers) bundles.push(await stage(application, handler, layout, options).catch(BuildError.report))
  return bundles
}

async function stage(application, handler, layout, options) {
  const record = new BuildRecord(application, handler, layout)
  let text = record.currentBundle()
  if (text === undefined) {
    text = await bundle(application.root, handler, { ...options, plugins: [record.recorder()] })
    record.save(text)
  }
  return writeBundle(application, handler, text, true)
}

/** Writes a bundle to the plugin directory. Returns undefined after an error. `bundle` describes `options`. */
export async function buildHandler(application, handler, options) {
  try {
    return writeBundle(application, handler, await bundle(application.root, handler, options), false)
  } catch (error) {
    BuildError.report(error)
    return undefined
  }
}

/** Returns a function that prints each warning once, because handlers share their dependencies. */
export function warnOnce() {
  const printed = new Set()
  return (message) => {
    if (!printed.has(message)) console.error(`warning: ${message}`)
    printed.add(message)
  }
}
