// Reads what the worker command needs from jobq.toml and the env file, as the `jobq` command does.

import { existsSync, lstatSync, realpathSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'

import { parse } from 'smol-toml'

import { readText } from './text-file.js'
import { UsageError } from './usage-error.js'
import { Variables } from './variables.js'

const MAX_SETTINGS_MEBIBYTES = 4
const MAX_SECRET_MEBIBYTES = 1

/** The overrides that would change what a worker runs, or what it gives its handlers. */
const OVERRIDE = /^JOBQ_(JOBS|GRANTS)__.+__(HANDLER|GRANTS|ENV|SECRETS|DIRS)(__|$)/i

/**
 * The keys of `[jobs.NAME]` and `[grants.NAME]` that concern a worker.
 * @typedef {object} Table
 * @property {string} [handler]
 * @property {string[]} [grants]
 * @property {Record<string, string>} [env]
 * @property {Record<string, { env?: string, file?: string }>} [secrets]
 * @property {{ host: string, guest: string }[]} [dirs]
 */

export class Project {
  #variables = new Variables(process.env)

  /** @type {{ jobs?: Record<string, Table>, grants?: Record<string, Table> }} */
  #settings = {}

  /**
   * @param {object} options
   * @param {string} [options.config] The value of `--config`.
   * @param {string} [options.envFile] The value of `--env-file`.
   */
  constructor({ config, envFile }) {
    const defaultEnvFile = join(dirname(config || process.env.JOBQ_CONFIG || 'jobq.toml'), '.env')
    if (envFile) this.#variables.read(envFile)
    if (envFile === undefined && isEnvFile(defaultEnvFile)) this.#variables.readDefault(defaultEnvFile)

    const named = config || this.#variables.get('JOBQ_CONFIG')
    this.file = named || 'jobq.toml'
    if (named || existsSync(this.file)) this.#settings = readSettings(this.file)
    this.envFile = envFile

    // The client reads this itself, and would connect without a token if its line were invalid.
    this.#variables.get('JOBQ_TOKEN')

    const override = this.#variables.names().find((name) => OVERRIDE.test(name))
    if (override !== undefined) {
      throw new UsageError(`a worker doesn't apply ${override}: unset it, and write \`\${NAME}\` in ${this.file}`)
    }
  }

  /** Returns the value of JOBQ_URL, unless `--env-file` and the environment name different daemons. */
  url() {
    const url = this.#variables.get('JOBQ_URL')
    if (this.envFile && url !== (this.#variables.inFile('JOBQ_URL') ?? url)) {
      throw new UsageError(`JOBQ_URL has one value in the environment, and another in ${this.envFile}: unset it`)
    }
    return url
  }

  /** Says which variables of the env file the process doesn't get, if there are any. */
  warning() {
    return this.#variables.warning()
  }

  externalTypes() {
    const tables = Object.entries(this.#settings.jobs ?? {})
    const external = tables.filter(([type, table]) => this.#expand(table.handler ?? '', type) === 'external')
    return external.map(([type]) => type)
  }

  /**
   * Returns what to add to the environment: the env file's variables, and the `env` and `secrets` of `types`. The types
   * share one process, so they must agree on each value.
   * @param {string[]} types
   */
  variablesFor(types) {
    const variables = new Map()
    for (const type of types) {
      for (const [name, value] of this.#tablesOf(type).flatMap((table) => this.#variablesOf(table, type))) {
        if (variables.has(name) && variables.get(name) !== value) {
          throw new UsageError(
            `\`${type}\` and another external type give ${name} different values, but share one process: ` +
              'rename one of the variables, or run the types in separate workers',
          )
        }
        variables.set(name, value)
      }
    }
    return { ...this.#variables.added(), ...Object.fromEntries(variables) }
  }

  /**
   * Returns the names of those variables of `types` that are secrets.
   * @param {string[]} types
   */
  secretNames(types) {
    return types.flatMap((type) => this.#tablesOf(type)).flatMap(({ secrets = {} }) => Object.keys(secrets))
  }

  /**
   * Refuses a type that would find another directory at one of its guest paths. Only the sandbox can map them.
   * @param {string} type
   */
  checkPaths(type) {
    for (const dir of this.#tablesOf(type).flatMap((table) => table.dirs ?? [])) {
      const host = this.#pathOf(dir.host, type)
      const guest = this.#expand(dir.guest, type)
      if (realPath(host) !== realPath(guest)) {
        throw new UsageError(
          `\`${type}\` expects ${host} at ${guest}, but a worker can't map paths: ` +
            'make `host` and `guest` the same directory, or remove `dirs` and pass the path in `env`',
        )
      }
    }
  }

  /**
   * Returns a type's own table, and the shared grants that it lists.
   * @param {string} type
   */
  #tablesOf(type) {
    const own = this.#settings.jobs?.[type] ?? {}
    const shared = (own.grants ?? []).map((name) => {
      const table = this.#settings.grants?.[this.#expand(name, type)]
      if (table === undefined) throw new UsageError(`\`${type}\` lists the grants \`${name}\`, which don't exist`)
      return table
    })
    return [own, ...shared]
  }

  /**
   * @param {Table} table
   * @param {string} type
   */
  #variablesOf({ env = {}, secrets = {} }, type) {
    const plain = Object.entries(env).map(([name, value]) => [name, this.#expand(value, type)])
    const secret = Object.entries(secrets).map(([name, source]) => [name, this.#readSecret(name, source, type)])
    return [...plain, ...secret]
  }

  /**
   * @param {string} name
   * @param {{ env?: string, file?: string }} source
   * @param {string} type
   */
  #readSecret(name, { env, file }, type) {
    const secret = `the secret \`${name}\` of \`${type}\``
    if (file !== undefined) {
      const path = this.#pathOf(file, type)
      if (!existsSync(path)) throw new UsageError(`${secret} cannot be read: there is no file ${path}`)
      try {
        return readText(path, MAX_SECRET_MEBIBYTES).replace(/\r?\n$/, '')
      } catch (error) {
        throw new UsageError(`${secret} cannot be read from ${path}: ${/** @type {Error} */ (error).message}`)
      }
    }
    // The message omits the variable's name, in case the secret itself was written in its place.
    const value = this.#variables.getNeeded(this.#expand(env, type))
    if (!value) throw new UsageError(`${secret} is not set: set its variable in the environment or in .env`)
    return value
  }

  /**
   * @param {string} path
   * @param {string} type
   */
  #pathOf(path, type) {
    return resolve(dirname(this.file), this.#expand(path, type))
  }

  /**
   * @param {unknown} text
   * @param {string} type
   */
  #expand(text, type) {
    if (typeof text !== 'string') throw new UsageError(`the settings of \`${type}\` are invalid: run \`jobq check\``)
    try {
      return this.#variables.expand(text)
    } catch (error) {
      throw new UsageError(`the settings of \`${type}\` cannot be expanded: ${/** @type {Error} */ (error).message}`)
    }
  }
}

/**
 * Some people give the name `.env` to a virtual environment. A broken link counts, so that it is reported.
 * @param {string} path
 */
function isEnvFile(path) {
  return existsSync(path) ? !statSync(path).isDirectory() : lstatSync(path, { throwIfNoEntry: false }) !== undefined
}

/** @param {string} path */
const realPath = (path) => (existsSync(path) ? realpathSync(path) : resolve(path))

/** @param {string} file */
function readSettings(file) {
  try {
    return parse(readText(file, MAX_SETTINGS_MEBIBYTES), { integersAsBigInt: 'asNeeded' })
  } catch (error) {
    throw new UsageError(`cannot read ${file}: ${/** @type {Error} */ (error).message.split('\n')[0]}`)
  }
}
