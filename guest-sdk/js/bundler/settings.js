// The project's package.json, as far as the build reads it.

import { existsSync, readFileSync } from 'node:fs'
import { BuildError } from './build-error.js'

/** Returns whether the project has dependencies, and the locales of `jobq.locales` in canonical form. */
export function readSettings() {
  try {
    const manifest = existsSync('package.json') ? JSON.parse(readFileSync('package.json', 'utf8')) : {}
    const { dependencies, devDependencies, optionalDependencies, jobq: { locales = [], ...unknown } = {} } = manifest
    const [unknownName] = Object.keys(unknown)
    if (unknownName !== undefined) {
      throw new Error(`\`jobq.${unknownName}\` is not a setting; expected \`jobq.locales\``)
    }
    return {
      hasDependencies: Object.keys({ ...dependencies, ...devDependencies, ...optionalDependencies }).length > 0,
      locales: Intl.getCanonicalLocales(locales),
    }
  } catch (error) {
    throw new BuildError(`package.json is invalid: ${error.message}`)
  }
}
