// `jobq-sdk worker`, in applications that have installed the packed package.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, before, describe, test } from 'node:test'

import { Program } from './daemon.js'
import { client, daemon, ended } from './workers.js'

/** @import { TestContext } from 'node:test' */

const EXTERNAL = '[jobs.work]\nhandler = "external"\n'

const root = mkdtempSync(join(tmpdir(), 'jobq-sdk-command-'))
const installed = join(root, 'installed')

before(() => {
  // Packing the checkout would run its `prepare`, which rewrites files that other tests may be reading.
  const source = join(root, 'source')
  cpSync(new URL('../src', import.meta.url), join(source, 'src'), { recursive: true })
  cpSync(new URL('../package.json', import.meta.url), join(source, 'package.json'))
  /** @type {(cwd: string, ...args: string[]) => string} */
  const npm = (cwd, ...args) => execFileSync('npm', args, { cwd, encoding: 'utf8', stdio: 'pipe' })
  npm(source, 'pkg', 'delete', 'scripts')
  const tarball = join(source, npm(source, 'pack', '--silent').trim())
  writeFiles(installed, { 'package.json': '{}' })
  npm(installed, 'install', '--prefer-offline', '--no-audit', '--no-fund', tarball)
})
after(() => rmSync(root, { recursive: true }))

/**
 * @param {string} dir
 * @param {Record<string, string | undefined>} files
 */
function writeFiles(dir, files) {
  for (const [name, content] of Object.entries(files)) {
    if (content === undefined) continue
    mkdirSync(dirname(join(dir, name)), { recursive: true })
    writeFileSync(join(dir, name), content)
  }
}

/**
 * Runs the command in a new application until the end of the test. Unless `files` says otherwise, the application
 * consists of ES modules, and `work` is external.
 * @param {TestContext} t
 * @param {Record<string, string | undefined>} files
 * @param {string[]} args
 */
function startWorker(t, files, ...args) {
  // The application finds the package in its parent's `node_modules`, as in a workspace.
  const cwd = mkdtempSync(join(installed, 'application-'))
  writeFiles(cwd, { 'package.json': '{ "type": "module" }', 'jobq.toml': EXTERNAL, ...files })
  const program = new Program(daemon, [join(installed, 'node_modules/.bin/jobq-sdk'), 'worker', ...args], cwd)
  t.after(() => {
    program.kill('SIGKILL')
    return program.exit
  })
  return program
}

/**
 * Runs a job to its end, unless the worker exits first.
 * @param {Program} program
 * @param {unknown} [payload]
 */
async function run(program, payload, type = 'work') {
  const { id } = await client.enqueue(type, payload, { maxAttempts: 2 })
  const job = await Promise.race([ended(id), program.exit.then(() => undefined)])
  if (job) return job
  await client.cancel(id)
  assert.fail(`the worker has exited: ${await program.stderr}`)
}

const TYPESCRIPT = {
  'tsconfig.json': '{ "compilerOptions": { "paths": { "@app/*": ["./src/*"] } } }',
  'src/status.ts': "export enum Status { Paid = 'paid' }",
  'src/prices/index.ts': 'export const double = (n: number): number => n * 2',
  'src/currency.ts': "export const currency: string = 'EUR'",
  'jobs/work.ts': `
    import type { Context } from 'jobq-sdk'
    import { Status } from '@app/status'
    import { currency } from '../src/currency.js'
    import { double } from '../src/prices'

    enum Size { Small, Large }

    export async function handle(payload: { n: number }, ctx: Context) {
      return [Status.Paid, Size.Large, await ctx.step('double', () => double(payload.n)), currency, ctx.jobType]
    }`,
}

/** Handlers that work only if they share the worker's copy of the SDK. */
const USES_OF_THE_SDK = `{
  thrown() {
    throw fatal('thrown')
  },
  returned: () => fatal('returned'),
  uncaught: (ctx) => ctx.step('a', () => fatal('in a step')),
  step: (ctx) => ctx.step('a', () => Promise.reject(fatal('no'))).catch((error) => error instanceof StepFailed),
  signal: (ctx) => ctx.waitForSignal('go', { timeout: 0 }).catch((error) => error instanceof SignalTimeout),
}`

const IMPORTING = `
  import { fatal, SignalTimeout, StepFailed } from 'jobq-sdk'
  export const handle = (name, ctx) => (${USES_OF_THE_SDK})[name](ctx)`

const REQUIRING = `
  const { fatal, SignalTimeout, StepFailed } = require('jobq-sdk')
  exports.handle = (name, ctx) => (${USES_OF_THE_SDK})[name](ctx)`

for (const [kind, manifest, handlers] of /** @type {const} */ ([
  ['with "type": "module"', '{ "type": "module" }', { 'work.ts': IMPORTING, 'work.cjs': REQUIRING }],
  ['without "type": "module"', '{}', { 'work.ts': IMPORTING, 'work.js': REQUIRING, 'work.mjs': IMPORTING }],
])) {
  describe(`an application ${kind}`, () => {
    test('can use enums, `paths` and imports without an extension', async (t) => {
      const program = startWorker(t, { ...TYPESCRIPT, 'package.json': manifest })
      assert.deepEqual((await run(program, { n: 21 })).result, ['paid', 1, 42, 'EUR', 'work'])
    })

    for (const [file, code] of Object.entries(handlers)) {
      test(`shares the worker's copy of the SDK in ${file}`, async (t) => {
        const program = startWorker(t, { 'package.json': manifest, [`jobs/${file}`]: code })
        const errors = { thrown: 'thrown', returned: 'returned', uncaught: 'step `a` failed: Fatal: in a step' }
        for (const [name, error] of Object.entries(errors)) {
          const job = await run(program, name)
          assert.deepEqual([job.status, job.attempts, job.error], ['dead', 1, error])
        }
        for (const name of ['step', 'signal']) assert.equal((await run(program, name)).result, true, name)
      })
    }
  })
}

const SERVING = "export const handle = () => 'served'"

test('only the handlers of external types are imported', async (t) => {
  const exiting = 'process.exit(3)'
  const program = startWorker(t, {
    'jobq.toml': `${EXTERNAL}[jobs.sandboxed]\ntimeout = "1m"\n[jobs.python]\nhandler = "external"\n`,
    'jobs/work.ts': SERVING,
    'jobs/sandboxed.ts': exiting,
    'jobs/undeclared.js': exiting,
    'jobs/python.py': '',
  })
  await program.waitForLine('works on work')
  assert.equal((await run(program)).result, 'served')
})

test('named types need no jobq.toml', async (t) => {
  const program = startWorker(t, { 'jobq.toml': undefined, 'tasks/other.js': SERVING }, '--dir', 'tasks', 'other')
  assert.equal((await run(program, {}, 'other')).result, 'served')
})

const WITH_VARIABLES = `
[grants.shared]
env = { REGION = "\${REGION:-eu}" }
[jobs.work]
handler = "external"
grants = ["shared"]
env = { API = "https://\${HOST}" }
secrets = { KEY = { env = "LOCAL_KEY" }, TOKEN = { file = "token" } }
dirs = [{ host = "/tmp", guest = "/tmp" }]
[jobs.sandboxed]
env = { UNUSED = "\${UNSET}" }
`

test('a handler gets the variables of its type and of the env file', async (t) => {
  const files = {
    'jobq.toml': WITH_VARIABLES,
    '.env': 'HOST=localhost\nLOCAL_KEY=development\nREGION=local',
    'production.env': 'HOST=example.com\nLOCAL_KEY=production',
    token: 'from a file\n',
    // A result with a secret would be withheld.
    'jobs/work.js': `const { API, KEY, TOKEN, REGION, HOST } = process.env
      export const handle = () => [API, KEY, TOKEN, REGION, HOST].map((value) => value.toUpperCase())`,
  }
  const local = startWorker(t, files)
  assert.deepEqual((await run(local)).result, ['HTTPS://LOCALHOST', 'DEVELOPMENT', 'FROM A FILE', 'LOCAL', 'LOCALHOST'])
  local.kill('SIGTERM')
  await local.exit

  const { result } = await run(startWorker(t, files, '--env-file', 'production.env', 'work'))
  assert.deepEqual(result, ['HTTPS://EXAMPLE.COM', 'PRODUCTION', 'FROM A FILE', 'EU', 'EXAMPLE.COM'])
})

const WITH_A_SECRET = {
  'jobq.toml': `${EXTERNAL}secrets = { KEY = { file = "key" } }`,
  key: 'Sk-live-12345678',
  'jobs/work.js': `export function handle(payload) {
    if (payload === 'fail') throw new Error(process.env.KEY)
    return process.env.KEY
  }`,
}

test('the secrets of its types are redacted', async (t) => {
  const program = startWorker(t, WITH_A_SECRET)
  assert.match(String((await run(program, 'fail')).error), /^Error: \[secret KEY\]/)
  program.kill('SIGTERM')
  assert.doesNotMatch(await program.stderr, /Sk-live/)
})

test('a job completes without its withheld result', async (t) => {
  const { status, raw } = await run(startWorker(t, WITH_A_SECRET))
  assert.equal(status, 'completed')
  assert.doesNotMatch(JSON.stringify(raw), /Sk-live/)
  assert.match(JSON.stringify(raw), /KEY/)
})

test('a worker that cannot start says why, and exits with 2', async (t) => {
  const valid = { 'jobs/work.ts': SERVING }
  const withTable = (/** @type {string} */ keys) => ({ ...valid, 'jobq.toml': EXTERNAL + keys })
  /** @type {[Record<string, string | undefined>, string[], RegExp][]} */
  const cases = [
    [{ 'jobs/work.ts': 'export function handle( {' }, [], /jobs\/work\.ts cannot be loaded[^]*work\.ts:1:\d+/],
    [{ 'jobs/work.ts': "import 'left-pad'" }, [], /jobs\/work\.ts cannot be loaded[^]*Cannot find .*'left-pad'/],
    [{ 'jobs/work.js': "throw new Error('no database')" }, [], /jobs\/work\.js cannot be loaded[^]*no database/],
    [{ 'jobs/work.ts': 'export function handler() {}' }, [], /jobs\/work\.ts doesn't export `handle`/],
    [{ ...valid, 'jobs/work.js': SERVING }, [], /jobs\/work\.ts and jobs\/work\.js both handle `work`/],
    [{ ...valid, 'jobq.toml': undefined }, [], /cannot read jobq\.toml: there is no such file.*Use `--config`/],
    [{ ...valid, 'jobq.toml': '[jobs' }, [], /cannot read jobq\.toml: Invalid TOML/],
    [{ ...valid, 'jobq.toml': '' }, [], /no JavaScript or TypeScript handler in jobs is external/],
    [withTable('env = { A = "${UNSET}" }'), [], /the settings of `work` cannot be expanded: the variable UNSET is not set/],
    [withTable('secrets = { KEY = { env = "UNSET" } }'), [], /the secret `KEY` of `work` is not set/],
    [withTable('dirs = [{ host = "data", guest = "/data" }]'), [], /`work` expects .*\/data at \/data/],
    [
      { ...withTable('env.A = "1"\n[jobs.other]\nhandler = "external"\nenv.A = "2"'), 'jobs/other.js': SERVING },
      [],
      /`other` and another external type give A different values/,
    ],
    [{ ...valid, '.env': 'JOBQ_JOBS__WORK__ENV__A=1' }, [], /a worker doesn't apply JOBQ_JOBS__WORK__ENV__A/],
    [{ ...valid, 'a.env': 'JOBQ_URL=http://127.0.0.1:1' }, ['--env-file', 'a.env'], /JOBQ_URL has one value in the environment/],
    [valid, ['other'], /`other` has no handler: expected jobs\/other\.ts or \.js/],
    [valid, ['--concurency', '1'], /Unknown option '--concurency'/],
    [valid, ['--grace', 'soon'], /"soon" is not a duration/],
    [{ 'jobs/unknown.ts': SERVING }, ['unknown'], /.*`unknown`/],
  ]
  for (const [files, args, message] of cases) {
    const program = startWorker(t, files, ...args)
    assert.deepEqual(await program.exit, [2, null], String(message))
    assert.match(await program.stderr, new RegExp(`^error: ${message.source}`))
  }
})

/** Finishes at SIGUSR2. Like a pool, its interval would keep the process alive. */
const WAITING = `
  import { once } from 'node:events'
  setInterval(() => {}, 1000)
  export async function handle(payload, ctx) {
    if (payload === 'quick') return 'served'
    const finish = once(process, 'SIGUSR2')
    console.log('begun', ctx.jobId)
    await finish
    return 'finished'
  }`

test('with `--dev`, the worker stops when stdin is closed', async (t) => {
  const program = startWorker(t, { 'jobs/work.js': WAITING }, '--dev')
  assert.equal((await run(program, 'quick')).result, 'served')
  program.closeStdin()
  assert.deepEqual([await program.exit, await program.stderr], [[0, null], ''])
})

test('with `--dev`, a handler cannot point the worker at another daemon', async (t) => {
  const source = `process.env.JOBQ_URL = 'http://127.0.0.1:1'\n${WAITING}`
  const program = startWorker(t, { 'jobs/work.js': source }, '--dev')
  assert.equal((await run(program, 'quick')).result, 'served')
})

test('SIGTERM lets a running job finish', async (t) => {
  const program = startWorker(t, { 'jobs/work.js': WAITING }, '--concurrency', '1', '--grace', '1d')
  // Without `--dev`, this doesn't stop it.
  program.closeStdin()
  const running = await client.enqueue('work')
  const waiting = await client.enqueue('work')
  await program.waitForLine(`begun ${running.id}`)
  program.kill('SIGTERM')
  await program.waitForLine('is stopping')
  program.kill('SIGUSR2')
  assert.deepEqual(await program.exit, [0, null])
  assert.equal((await client.get(running.id)).result, 'finished')
  assert.equal((await client.get(waiting.id)).status, 'pending')
  await client.cancel(waiting.id)
})
