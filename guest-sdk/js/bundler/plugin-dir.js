// Writes bundles to the plugin directory, which may also hold hand-written scripts and compiled plugins.

import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join, parse } from 'node:path'
import { shown } from './application.js'
import { BuildError } from './build-error.js'

const MARKER = /^\/\/ Bundled by jobq from (.+)\. Do not edit\.\r?\n/

/** The first line of a bundle, which distinguishes it from a hand-written script. */
export const markerFor = (source) => `// Bundled by jobq from ${source}. Do not edit.`

/**
 * Replaces a handler's bundle in one step, so that a daemon never reads half of it. If `stages` is true, the bundle goes
 * to a hidden directory instead, and jobq moves it into place if it loads.
 */
export function writeBundle({ root, pluginDir }, { name, source }, text, stages) {
  const file = join(pluginDir, `${name}.js`)
  const report = { file: shown(file), bytes: Buffer.byteLength(text) }
  const script = join(pluginDir, `${name}.ts`)
  if (existsSync(script)) {
    throw new BuildError(`${shown(script)} already handles \`${name}\`: delete it, or rename ${source}`)
  }
  if (existsSync(file)) {
    const old = readFileSync(file, 'utf8')
    if (old === text) return { ...report, changed: false }
    const oldSource = MARKER.exec(old)?.[1]
    if (oldSource === undefined) {
      throw new BuildError(`${shown(file)} is not a bundle, so it was kept: delete it, or rename ${source}`)
    }
    if (oldSource !== source && existsSync(join(root, oldSource))) {
      throw new BuildError(`${shown(file)} is the bundle of ${oldSource}: delete it, or rename ${source}`)
    }
  }

  // A daemon ignores hidden files.
  const temporary = join(pluginDir, `.${name}.${process.pid}.tmp`)
  const staged = stages ? join(pluginDir, '.staged', `${name}.js`) : undefined
  const destination = staged ?? file
  try {
    mkdirSync(dirname(destination), { recursive: true })
    writeFileSync(temporary, text)
    renameSync(temporary, destination)
  } catch (error) {
    throw new BuildError(`cannot write ${shown(file)}: ${error.message}`)
  }
  return { ...report, changed: true, staged }
}

/** Warns about files that a handler has left behind. They are kept, because jobs of their types may be waiting. */
export function warnAboutLeftovers({ root, handlerDir, pluginDir }, handlers) {
  if (!existsSync(pluginDir)) return
  const names = handlers.map(({ name }) => name)
  for (const entry of readdirSync(pluginDir, { withFileTypes: true }).filter((entry) => entry.isFile())) {
    const file = join(pluginDir, entry.name)
    const { name, ext } = parse(file)
    if (ext === '.wasm' && names.includes(name)) {
      console.error(`warning: the bundle ${name}.js takes the place of ${shown(file)}: delete that file`)
    }
    if (ext === '.js' && !names.includes(name)) {
      const source = MARKER.exec(readFileSync(file, 'utf8'))?.[1]
      if (source !== undefined && dirname(join(root, source)) === handlerDir) {
        console.error(`warning: ${source} is gone, but its bundle still serves jobs: delete ${shown(file)}`)
      }
    }
  }
}
