// Takes handlers from their sources to the plugin directory, and prints what goes wrong.

import { BuildError } from './build-error.js'
import { bundle } from './bundle.js'
import { warnAboutLeftovers, writeBundle } from './plugin-dir.js'

/** Builds and stages every handler, and returns the result of `buildHandler` for each. */
export async function buildAll(application) {
  const handlers = application.handlers()
  const locales = application.locales()
  warnAboutLeftovers(application, handlers)

  const options = { locales, warn: warnOnce(), stages: true }
  const bundles = []
  // esbuild uses every core for one bundle, so building several at once would only take more memory.
  for (const handler of handlers) bundles.push(await buildHandler(application, handler, options))
  return bundles
}

/** Returns `{ file, bytes, changed, staged }`, or undefined after an error. `bundle` describes `options`. */
export async function buildHandler(application, handler, { stages = false, ...options }) {
  try {
    return writeBundle(application, handler, await bundle(application.root, handler, options), stages)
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
