// Remembers what a bundle was made from, because bundling a handler with large dependencies takes a second or more.

import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isWithin } from './layout.js'
import { stamp } from './stamp.js'

export class BuildRecord {
  #root
  #bundleFile
  #file
  #context
  /** The stamp of each input from before it was read, so that a save during the build is noticed. */
  #stamps = new Map()
  #isComplete

  /** @param layout the result of `layoutOf`, from before the build */
  constructor({ root, pluginDir }, { name, source }, layout) {
    this.#root = root
    this.#bundleFile = join(pluginDir, `${name}.js`)
    this.#file = join(pluginDir, '.staged', `${name}.js.inputs`)
    // This file's path identifies the version of the bundler.
    this.#context = JSON.stringify([import.meta.url, source, layout])
    this.#isComplete = layout !== undefined
  }

  /** Returns the text of the bundle in the plugin directory, if a build would give the same. */
  currentBundle() {
    try {
      const { hash, stamps } = JSON.parse(readFileSync(this.#file, 'utf8'))
      const text = readFileSync(this.#bundleFile, 'utf8')
      const isCurrent = hash === this.#hash(text) && stamps.every(([path, known]) => stamp(path) === known)
      return isCurrent ? text : undefined
    } catch {
      return undefined
    }
  }

  /** Returns an esbuild plugin that notes the inputs. */
  recorder() {
    const setup = (esbuild) => esbuild.onLoad({ filter: /./, namespace: 'file' }, ({ path }) => void this.#add(path))
    return { name: 'record-inputs', setup }
  }

  save(text) {
    if (!this.#isComplete) return
    try {
      mkdirSync(dirname(this.#file), { recursive: true })
      writeFileSync(this.#file, JSON.stringify({ hash: this.#hash(text), stamps: [...this.#stamps] }))
    } catch {
      // Without a record, the next build only bundles the handler again.
    }
  }

  #add(file) {
    this.#isComplete &&= isWithin(this.#root, file)
    this.#stamps.set(file, stamp(file))
    // The layout doesn't look inside installed packages.
    for (let directory = dirname(file); directory.includes('/node_modules/'); directory = dirname(directory)) {
      if (this.#stamps.has(directory)) break
      const paths = [directory, join(directory, 'package.json'), join(directory, 'node_modules')]
      for (const path of paths) this.#stamps.set(path, stamp(path))
    }
  }

  #hash(text) {
    return createHash('sha256').update(this.#context).update(text).digest('hex')
  }
}
