// A worker sends and prints no secret.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { test } from 'node:test'

import { Client, fatal, Worker } from '../src/index.js'
import { Secrets } from '../src/worker/secrets.js'

/** @import { Handler } from '../src/api.js' */

/** The sandbox and the Python worker pass these too. */
const CASES = JSON.parse(readFileSync(new URL('../../../../tests/support/redaction.json', import.meta.url), 'utf8'))

const KEY = 'Sk-live-12345678'
const SECRETS = { KEY, URL: 'postgres://app:s3cret@db/shop' }

const JOB = { id: 'id', type: 'work', payload: '{}', attempt: 1, lease: 'lease', lease_ms: 600_000, timeout_ms: 600_000 }

/**
 * Runs one attempt against a stand-in for a daemon.
 * @param {Handler<any>} handler
 * @returns {Promise<{ requests: [string, any][], printed: string[] }>} each request has its path below `/v1/work`
 */
async function record(handler) {
  const jobs = [JOB]
  /** @type {[string, any][]} */
  const requests = []
  const server = createServer(async (request, response) => {
    const action = String(request.url).replace('/v1/work/', '').split('?')[0]
    const body = /** @type {any} */ (await json(request))
    if (action === 'claim') return jobs.length > 0 && response.end(JSON.stringify({ jobs: [jobs.pop()] }))
    requests.push([action, body])
    if (['complete', 'fail', 'step/abort'].includes(action)) worker.stop()
    if (action === 'step/begin') return response.end('{"state":"open","value":null,"earlier_tries":0}')
    if (action === 'step/fail') return response.end(JSON.stringify({ failure: body.failure }))
    return response.writeHead(204).end()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address())
  /** @type {string[]} */
  const printed = []
  const print = (/** @type {string} */ message) => void printed.push(message)
  const options = { secrets: SECRETS, logger: { info: print, warn: print, error: print } }
  const worker = new Worker(new Client(`http://127.0.0.1:${port}`), options).handle('work', handler)
  await worker.run().finally(() => server.close().closeAllConnections())
  return { requests, printed }
}

/**
 * Returns the last request of each kind, after checking that no request or message has a secret's start.
 * @param {Handler<any>} handler
 */
async function run(handler) {
  const { requests, printed } = await record(handler)
  assert.doesNotMatch(JSON.stringify([requests, printed]), /Sk-l|s3cret/)
  return Object.fromEntries([...requests, ['printed', printed.join('\n')]])
}

test('the shared cases', () => {
  for (const { name, secrets: values, text, redacted, withheld } of CASES) {
    const secrets = new Secrets(values)
    assert.deepEqual([name, secrets.redact(text), secrets.wholeIn(text) ?? null], [name, redacted, withheld])
  }
})

test('a short secret is redacted from four bytes, and withholds nothing', () => {
  const secrets = new Secrets({ PIN: '4711', TINY: 'abc', EMPTY: '' })
  assert.deepEqual([secrets.redact('4711 abc'), secrets.foundIn('4711 abc')], ['[secret PIN] abc', undefined])
})

test('logs, progress and errors are redacted', async () => {
  const { log, progress, fail, printed } = await run((_, ctx) => {
    ctx.log.warn('using', KEY)
    ctx.progress(50, `at ${KEY}`)
    throw new Error(`bad key ${KEY}`, { cause: new Error(SECRETS.URL.replace('@db', '@replica')) })
  })
  assert.deepEqual([log.lines, progress.message], [[{ level: 'warn', message: 'using [secret KEY]' }], 'at [secret KEY]'])
  for (const text of [fail.error, printed]) assert.match(text, /bad key \[secret KEY\][^]*app:\[secret URL\]@replica/)
})

test('a failed step is redacted', async () => {
  const error = Object.assign(new Error(`bad key ${KEY}`), { name: KEY, code: KEY })
  const requests = await run((_, ctx) => ctx.step('call', () => Promise.reject(error)))
  assert.deepEqual(requests['step/fail'].failure, { name: '[secret KEY]', message: 'bad key [secret KEY]' })
})

test('a secret that a limit cuts is dropped', async () => {
  await run((_, ctx) => ctx.log.info('x'.repeat(99_990) + KEY))
  await run(() => Promise.reject(fatal('x'.repeat(3990) + KEY)))
  await run((_, ctx) => ctx.step('call', () => Promise.reject(fatal('x'.repeat(1014) + KEY))))
})

test('a result with a secret is withheld, and its follow-ups stay', async () => {
  assert.deepEqual((await run(() => [KEY])).complete, { lease: 'lease', withheld: 'it contains the secret KEY' })
  const { complete } = await run((_, ctx) => ({ child: ctx.enqueue('other'), key: KEY }))
  assert.deepEqual(Object.keys(complete), ['lease', 'withheld', 'enqueue'])
})

test('another result is never rewritten', async () => {
  const result = [KEY.toLowerCase(), 's3cret']
  assert.deepEqual((await record(() => result)).requests, [['complete', { lease: 'lease', result }]])
})

test('a secret in a step makes the job dead', async () => {
  /** @type {Handler<any>[]} */
  const handlers = [
    (_, ctx) => ctx.step('read', () => KEY),
    (_, ctx) => ctx.step('read', () => KEY.toLowerCase()),
    (_, ctx) => ctx.step(KEY, () => 1),
    (_, ctx) => ctx.sleep(KEY, 1),
    (_, ctx) => ctx.waitForSignal(KEY),
    (_, ctx) => ctx.patched(KEY),
  ]
  for (const handler of handlers) assert.match((await run(handler))['step/abort'].error, /contains the secret KEY/)
})

test('a follow-up with a secret is refused', async () => {
  const { complete } = await run((_, ctx) => {
    assert.throws(() => ctx.enqueue('other', { key: KEY }), /contain the secret KEY.*grant the secret to `other`/)
  })
  assert.deepEqual(Object.keys(complete), ['lease', 'result'])
})
