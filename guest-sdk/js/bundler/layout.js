// Summarises everything that decides which file an import leads to, and how that file is compiled.

import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, join, sep } from 'node:path'
import { stamp } from './stamp.js'

const COMPILER_SETTINGS = /^[jt]sconfig.*\.json$/

/** Compiler settings that inherit from another file, or that name a parent directory. */
const REFERS_ELSEWHERE = /"extends"|\.\.["/]/

/** What esbuild looks for in the directories above a file. */
const SEARCHED_ABOVE = ['jsconfig.json', 'node_modules', 'package.json', 'tsconfig.json']

/** Says that files outside the summary may affect the bundles, as in a monorepo. */
class ReachesOutside extends Error {}

export const isWithin = (root, path) => `${path}${sep}`.startsWith(`${root}${sep}`)

/** Returns the summary, or undefined if it would be incomplete. */
export function layoutOf(application) {
  try {
    checkDirectoriesAbove(application.root)
    return Array.from(describe(application, application.root)).join('\n')
  } catch (error) {
    // A directory may also be unreadable, or have just been deleted.
    if (error instanceof ReachesOutside || error.syscall !== undefined) return undefined
    throw error
  }
}

function checkDirectoriesAbove(directory) {
  const parent = dirname(directory)
  if (parent === directory) return
  if (SEARCHED_ABOVE.some((name) => existsSync(join(parent, name)))) throw new ReachesOutside()
  checkDirectoriesAbove(parent)
}

/** Of the installed packages, it describes only the directories, which an installation replaces. */
function* describe(application, directory, isInstalled = false) {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name)
    if (entry.name === '.git' || path === application.pluginDir) continue
    if (COMPILER_SETTINGS.test(entry.name) && REFERS_ELSEWHERE.test(readFileSync(path, 'utf8'))) throw new ReachesOutside()

    if (entry.isSymbolicLink()) {
      const target = realpathSync(path)
      if (!isWithin(application.root, target)) throw new ReachesOutside()
      yield `${path} ${target}`
    } else if (entry.isDirectory() && (!isInstalled || entry.name.startsWith('@'))) {
      yield* describe(application, path, isInstalled || entry.name === 'node_modules')
    } else if (isInstalled || entry.name.endsWith('.json')) {
      yield `${path} ${stamp(path)}`
    } else {
      // An import with a computed name can match a new file of any type.
      yield path
    }
  }
}
