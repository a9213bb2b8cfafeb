#!/usr/bin/env node
// `jobq-sdk worker`: runs the external handlers of an application.

import { parseArgs } from 'node:util'

import { Client } from '../client/client.js'
import { JobqError } from '../errors.js'
import { Worker } from '../worker/worker.js'
import { externalTypes, loadHandlers } from './handlers.js'
import { Project } from './project.js'
import { UsageError } from './usage-error.js'

const HELP = `Usage: jobq-sdk worker [OPTIONS] [TYPE...]

Runs the handlers in jobs/ whose types have \`handler = "external"\` in jobq.toml, until SIGTERM or Ctrl-C.
With TYPE, runs only those handlers. JOBQ_URL and JOBQ_TOKEN name the daemon. The process gets the
variables of the env file, and the \`env\` and \`secrets\` of its types.

Options:
  --dir DIR          The directory of the handlers [default: jobs]
  --config FILE      The settings file [default: jobq.toml] [env: JOBQ_CONFIG]
  --env-file FILE    A file of variables [default: .env beside the settings file]
  --concurrency N    The maximum number of concurrent jobs [default: 8]
  --grace DURATION   How long running jobs have to finish on shutdown [default: 30s]
  --dev              For \`jobq dev\`: log only errors, and stop when stdin is closed

Exits with 2 if it cannot start, and with 1 if a handler hangs.`

const OPTIONS = /** @type {const} */ ({
  dir: { type: 'string', default: 'jobs' },
  config: { type: 'string' },
  'env-file': { type: 'string' },
  concurrency: { type: 'string', default: '8' },
  grace: { type: 'string', default: '30s' },
  dev: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
})

/** `jobq dev` prints each attempt itself. */
const ONLY_ERRORS = { info() {}, warn() {}, error: console.error }

/** Returns the worker that the command line asks for. */
async function createWorker() {
  const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true })
  const [command, ...named] = positionals
  if (values.help || command !== 'worker') {
    console.log(HELP)
    process.exit(values.help ? 0 : 2)
  }

  const project = new Project({ config: values.config, envFile: values['env-file'] })
  const types = named.length > 0 ? named : externalTypes(project, values.dir)
  // Neither the env file nor one that the handlers load may replace the daemon of `jobq dev`.
  const url = values.dev ? process.env.JOBQ_URL : project.url()
  for (const type of types) project.checkPaths(type)
  const variables = project.variablesFor(types)
  const secrets = Object.fromEntries(project.secretNames(types).map((name) => [name, variables[name]]))
  Object.assign(process.env, variables)
  const warning = project.warning()
  if (warning !== undefined) console.error('warning:', warning)

  const handlers = await loadHandlers(values.dir, types)
  const logger = values.dev ? ONLY_ERRORS : console
  const options = { concurrency: Number(values.concurrency), grace: values.grace, logger, secrets }
  const worker = new Worker(new Client(url), options)
  for (const [type, handle] of handlers) worker.handle(type, handle)
  if (values.dev) process.stdin.once('end', () => worker.stop()).resume()
  return worker
}

/**
 * @param {any} error
 * @param {number} status
 * @returns {never}
 */
function exitWith(error, status) {
  const isExplained = error instanceof UsageError || error instanceof JobqError || error instanceof TypeError
  console.error('error:', isExplained ? error.message : error)
  if (error instanceof UsageError && error.cause !== undefined) console.error(error.cause)
  process.exit(status)
}

const worker = await createWorker().catch((error) => exitWith(error, 2))
await worker.run().catch((error) => exitWith(error, Number(process.exitCode ?? 2)))
// The handlers' pools and timers would keep the process alive.
process.exit()
