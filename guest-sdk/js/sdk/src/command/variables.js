// The variables of the process and of its env file, and the `${NAME}` references to them. The rules are those of the
// `jobq` command, which dotenv libraries don't share.

import { readFileSync } from 'node:fs'

import { UsageError } from './usage-error.js'

const REFERENCE = /\$\$\{|\$\{(?:([A-Za-z_]\w*)(?::-((?:(?!\$\{)[^}])*))?\})?/g
const BLANK_LINES = /(?:\s|#[^\n]*)*/y
const NAME = String.raw`(?:export )?[ \t]*(?<name>[\w.-]+)[ \t]*=`
const QUOTED = String.raw`[ \t]*(?:'(?<single>[^']*)'|"(?<double>(?:[^"\\]|\\.)*)")[ \t]*(?:#[^\n]*)?`
const BARE = String.raw`(?![ \t]*['"])(?<bare>[^\n]*?)(?:[ \t]#[^\n]*)?`
const ASSIGNMENT = new RegExp(String.raw`${NAME}(?:${QUOTED}|${BARE})(?:\n|$)`, 'sy')

/** @type {Record<string, string>} */
const ESCAPES = { n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\' }

export class Variables {
  /** @type {Map<string, string | undefined>} */
  #ofProcess

  /**
   * The file is often shared with an application, so a value that can't be expanded only fails when it is used.
   * @type {Map<string, string | UsageError>}
   */
  #ofFile = new Map()

  /** @param {Record<string, string | undefined>} ofProcess */
  constructor(ofProcess) {
    this.#ofProcess = new Map(Object.entries(ofProcess))
  }

  /**
   * Adds the variables of an env file. They don't replace those of the process.
   * @param {string} file
   */
  read(file) {
    try {
      this.#addLines(readFileSync(file, 'utf8').replace(/^\uFEFF/, '').replaceAll('\r\n', '\n'))
    } catch (error) {
      throw new UsageError(`cannot read the variables in ${file}: ${/** @type {Error} */ (error).message}`)
    }
  }

  /** @param {string} name */
  get(name) {
    return this.#ofProcess.get(name) ?? this.inFile(name)
  }

  /**
   * Returns the value that the env file gives a variable, even if the process has another.
   * @param {string} name
   */
  inFile(name) {
    const value = this.#ofFile.get(name)
    if (value instanceof UsageError) throw value
    return value
  }

  /** Returns the variables that only the env file sets, except for those that can't be expanded. */
  added() {
    const entries = [...this.#ofFile].filter(([name, value]) => typeof value === 'string' && !this.#ofProcess.has(name))
    return Object.fromEntries(entries)
  }

  names() {
    return [...this.#ofProcess.keys(), ...this.#ofFile.keys()]
  }

  /**
   * Replaces each `${NAME}` and `${NAME:-default}`, and each `$${` with `${`.
   * @param {string} text
   */
  expand(text) {
    return text.replace(REFERENCE, (written, name, fallback) => {
      if (written === '$${') return '${'
      if (name === undefined) {
        throw new UsageError(
          '`${` must begin `${NAME}` or `${NAME:-default}`; write `$${` for the characters themselves',
        )
      }
      const value = this.get(name)
      if (fallback !== undefined) return value || fallback
      if (value === undefined) throw new UsageError(`the variable ${name} is not set`)
      return value
    })
  }

  /** @param {string} text */
  #addLines(text) {
    let position = skipBlankLines(text, 0)
    while (position < text.length) {
      ASSIGNMENT.lastIndex = position
      const groups = ASSIGNMENT.exec(text)?.groups
      if (groups === undefined) {
        const line = text.slice(0, position).split('\n').length
        throw new Error(`line ${line} is not NAME=value, or its quotes don't match`)
      }
      const { name, single, double, bare } = groups
      const unescaped = double?.replace(/\\(.)/gs, (written, character) => ESCAPES[character] ?? written)
      this.#ofFile.set(name, single ?? this.#expandLine(name, unescaped ?? bare.trim()))
      position = skipBlankLines(text, ASSIGNMENT.lastIndex)
    }
  }

  /**
   * @param {string} name
   * @param {string} value
   */
  #expandLine(name, value) {
    try {
      return this.expand(value)
    } catch (error) {
      return new UsageError(`${name} in the env file cannot be expanded: ${/** @type {Error} */ (error).message}`)
    }
  }
}

/**
 * @param {string} text
 * @param {number} position
 */
function skipBlankLines(text, position) {
  BLANK_LINES.lastIndex = position
  BLANK_LINES.exec(text)
  return BLANK_LINES.lastIndex
}
