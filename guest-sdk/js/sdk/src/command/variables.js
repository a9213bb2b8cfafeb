// The variables of the process and of its env file, and the `${NAME}` references to them. The rules are those of the
// `jobq` command, which dotenv libraries don't share.

import { statSync } from 'node:fs'

import { FLAWS, parseStatements, replacesValue } from './env-syntax.js'
import { readLossyText } from './text-file.js'
import { UsageError } from './usage-error.js'

const REFERENCE = /\$\$\{|\$\{(?:([A-Za-z_]\w*)(?::-((?:(?!\$\{)[^}])*))?\})?/g

/** What dotenvx or SOPS leaves in a file that it has encrypted. */
const CIPHERTEXT = /^(?:encrypted:[A-Za-z0-9+/=]{80,}|ENC\[AES256_GCM,.*\])$/s

const MAX_FILE_MEBIBYTES = 1

/** The most characters that references may insert into one value, and into all the values of one file. */
const MAX_VALUE = 1 << 20
const MAX_TOTAL = 16 << 20

/** A line of the env file can't be understood or expanded. */
class LineError extends UsageError {
  /**
   * @param {number} line
   * @param {string} message
   */
  constructor(line, message) {
    super(message)
    this.line = line
  }
}

export class Variables {
  /** @type {Map<string, string | undefined>} */
  #ofProcess

  /**
   * The file is often shared with an application, so a line that is invalid only fails when its variable is used.
   * @type {Map<string, string | LineError>}
   */
  #ofFile = new Map()

  /**
   * Why `.env` can't be read, if it can't.
   * @type {string | undefined}
   */
  #unreadable

  /** The characters that references have inserted into the file that is being expanded. */
  #inserted = 0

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
      this.#addLines(file)
    } catch (error) {
      throw new UsageError(`cannot read the variables in \`${file}\`: ${/** @type {Error} */ (error).message}`)
    }
  }

  /**
   * Like `read`, for `.env`. It may be for the application's eyes only, so a failure waits until a variable is needed.
   * @param {string} file
   */
  readDefault(file) {
    try {
      if (!statSync(file).isFile()) throw new Error('it is not a regular file')
      this.#addLines(file)
    } catch (error) {
      this.#unreadable = `cannot read the variables in \`${file}\`: ${/** @type {Error} */ (error).message}`
    }
  }

  /** Says which variables of the env file the process doesn't get, if there are any. */
  warning() {
    if (this.#unreadable !== undefined) return `${this.#unreadable}; continuing without them`
    const missing = [...this.#ofFile].filter(([name]) => !this.#ofProcess.has(name))
    const lines = new Set(missing.flatMap(([, value]) => (value instanceof LineError ? [value.line] : [])))
    if (lines.size === 0) return undefined
    const listed = [...lines].sort((a, b) => a - b).join(', ')
    return `ignoring the lines of the env file that cannot be understood or expanded: ${listed}`
  }

  /**
   * Like `get`, for a variable that the settings name. Also fails if only an unreadable file could have it.
   * @param {string} name
   */
  getNeeded(name) {
    const value = this.get(name)
    if (value === undefined && this.#unreadable !== undefined) {
      throw new UsageError(`its variable is not in the environment, and jobq ${this.#unreadable}`)
    }
    return value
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

  /** Returns the variables that only the env file sets, except for those whose lines are invalid. */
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
    const parts = []
    let inserted = 0
    let end = 0
    for (const { 0: written, 1: name, 2: fallback, index } of text.matchAll(REFERENCE)) {
      const value = written === '$${' ? '${' : this.#resolve(name, fallback)
      inserted += value.length
      if (inserted > MAX_VALUE) throw new UsageError('the value is larger than 1 MiB')
      parts.push(text.slice(end, index), value)
      end = index + written.length
    }
    if (this.#inserted + inserted > MAX_TOTAL) {
      throw new UsageError('the references in this file add up to more than 16 MiB')
    }
    this.#inserted += inserted
    return parts.join('') + text.slice(end)
  }

  /**
   * @param {string | undefined} name
   * @param {string | undefined} fallback
   */
  #resolve(name, fallback) {
    if (name === undefined) {
      throw new UsageError('`${` must begin `${NAME}` or `${NAME:-default}`; write `$${` for the characters themselves')
    }
    const value = this.getNeeded(name)
    if (fallback !== undefined) return value || fallback
    if (value === undefined) throw new UsageError(`the variable ${name} is not set`)
    return value
  }

  /** @param {string} file */
  #addLines(file) {
    const { text, hasInvalidBytes } = readLossyText(file, MAX_FILE_MEBIBYTES)
    if (text === '' && statSync(file).isFIFO()) {
      throw new Error('the pipe is empty; Node reads it first, unless you run `node -- node_modules/.bin/jobq-sdk …`')
    }
    const lines = text.replaceAll(text.includes('\n') ? '\r\n' : '\r', '\n')
    const statements = parseStatements(lines).filter(({ name }) => name !== '')
    if (statements.every(({ flaw }) => flaw !== undefined)) {
      if (text.includes('\0')) throw new Error('it is not UTF-8 text; save it as UTF-8')
      if (text.trimStart().startsWith('{')) throw new Error('it is JSON; write each variable as NAME=value')
    }

    for (const statement of statements) {
      if (!replacesValue(statement) && this.#ofFile.has(statement.name)) continue
      if (hasInvalidBytes && statement.value.includes('\uFFFD')) statement.flaw ??= FLAWS.notText
      if (CIPHERTEXT.test(statement.value)) statement.flaw ??= FLAWS.encrypted
      this.#ofFile.set(statement.name, this.#valueOf(statement, file))
    }
    this.#inserted = 0
  }

  /**
   * @param {import('./env-syntax.js').Statement} statement
   * @param {string} file
   */
  #valueOf({ line, name, value, isLiteral, flaw }, file) {
    const place = `${name} on line ${line} of \`${file}\``
    if (flaw !== undefined) return new LineError(line, `${place} ${flaw}`)
    try {
      return isLiteral ? value : this.expand(value)
    } catch (error) {
      if (error instanceof LineError) return error
      return new LineError(line, `${place} cannot be expanded: ${/** @type {Error} */ (error).message}`)
    }
  }
}
