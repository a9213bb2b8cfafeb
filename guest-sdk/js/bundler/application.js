// An application: its handlers, and the settings in its package.json.

import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { basename, dirname, join, parse, relative, resolve } from 'node:path'
import { BuildError } from './build-error.js'

export class Application {
  #files

  /** @param files the handlers to bundle, all in `handlerDir` */
  constructor(handlerDir, pluginDir, files) {
    // esbuild resolves symbolic links, so the paths that it reports are only comparable with real ones.
    this.handlerDir = realpathSync(handlerDir)
    this.pluginDir = existsSync(pluginDir) ? realpathSync(pluginDir) : resolve(pluginDir)
    this.root = findRoot(this.handlerDir)
    this.manifest = join(this.root, 'package.json')
    this.#files = files.map((file) => basename(file))
  }

  /** Returns each handler's job type, and its source file relative to the application. */
  handlers() {
    const sources = new Map()
    for (const file of this.#files) {
      const { name } = parse(file)
      const source = relative(this.root, join(this.handlerDir, file))
      if (sources.has(name)) {
        throw new BuildError(`${sources.get(name)} and ${source} both handle \`${name}\`: rename or delete one`)
      }
      sources.set(name, source)
    }
    return Array.from(sources, ([name, source]) => ({ name, source }))
  }

  /** Returns the locales of `jobq.locales` in canonical form. */
  locales() {
    try {
      // Like npm, `TextDecoder` skips a byte order mark.
      const { locales = [], ...unknown } = JSON.parse(new TextDecoder().decode(readFileSync(this.manifest))).jobq ?? {}
      const [unknownName] = Object.keys(unknown)
      if (unknownName !== undefined) {
        throw new Error(`\`jobq.${unknownName}\` is not a setting; expected \`jobq.locales\``)
      }
      return Intl.getCanonicalLocales(locales)
    } catch (error) {
      throw new BuildError(`package.json is invalid: ${error.message}`)
    }
  }
}

function findRoot(handlerDir) {
  for (let directory = handlerDir; ; directory = dirname(directory)) {
    if (existsSync(join(directory, 'package.json'))) return directory
    if (directory === dirname(directory)) {
      throw new BuildError(`there is no package.json in or above ${handlerDir}: create one with \`npm init\``)
    }
  }
}

/** Returns a path as messages show it: relative to the current directory. */
export const shown = (path) => relative('.', path)

/** Returns the name of the installed package that contains a file, or undefined for the application's own code. */
export const packageOf = (path) => /^(?:.*\/)?node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1]
