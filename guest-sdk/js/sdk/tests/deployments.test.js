import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { inspect } from 'node:util'

import Database from 'better-sqlite3'
import {
  BadRequest,
  Client,
  ConnectionFailed,
  InvalidCode,
  NotFound,
  OverCeiling,
  PreconditionFailed,
  UnexpectedResponse,
} from '../src/index.js'

import { Daemon, reservePort, WAIT_TIMEOUT } from './daemon.js'
import { startProxy } from './proxy.js'

const token = 'the-token-of-acme'
const SECRET = 'hunter2-hunter2'

/** An empty command: `(module (func (export "_start")) (memory (export "memory") 1))`. */
const WASM = Buffer.from(
  '0061736d01000000010401600000030201000503010001071302065f73746172740000066d656d6f727902000a040102000b',
  'hex',
)

/** @param {number} result */
const script = (result) => `export function handle() { return ${result} } // ä`

/** @type {Daemon} */
let daemon
/** @type {Client} */
let client

before(async () => {
  daemon = await Daemon.start('jobq.db', token)
  client = daemon.client
})
after(() => daemon.close())

/**
 * Returns a client whose first request reaches the daemon, but gets no response.
 * @param {import('node:test').TestContext} t
 */
async function losingAResponse(t) {
  let requests = 0
  const url = await startProxy(t, daemon, (_, response) => (++requests === 1 ? null : response))
  return new Client(url, { token, timeout: WAIT_TIMEOUT })
}

test('a script is deployed, run, restored and deleted', async () => {
  const first = await client.deploy('acme.life', script(1), { language: 'js', settings: { timeout: '5m' } })
  assert.deepEqual([first.version, first.changes], [1, ['code', 'settings.timeout']])
  const { id } = await client.enqueue('acme.life')
  assert.equal((await client.wait(id, { timeout: WAIT_TIMEOUT })).result, 1)

  const second = await client.deploy('acme.life', script(2), { language: 'ts' })
  assert.equal((await client.listDeployments()).find(({ type }) => type === 'acme.life')?.digest, second.digest)
  const versions = await client.listVersions('acme.life')
  assert.deepEqual(versions.map(({ version, language }) => [version, language]), [[2, 'ts'], [1, 'js']])
  assert.equal(versions[1].deployedAt.toISOString(), first.deployedAt.toISOString())

  assert.equal((await client.restoreDeployment('acme.life', 1)).version, 3)
  const restored = await client.getDeployment('acme.life')
  assert.deepEqual([restored.source, restored.settings], [script(1), { timeout: '5m' }])

  await client.deleteDeployment('acme.life')
  await assert.rejects(client.getDeployment('acme.life'), NotFound)
})

test('code can be binary', async () => {
  const { codeSha256, codeBytes } = await client.deploy('acme.binary', new Uint8Array(WASM), { language: 'wasm' })
  assert.deepEqual([codeSha256, codeBytes], [createHash('sha256').update(WASM).digest('hex'), WASM.length])
  assert.equal((await client.getDeployment('acme.binary')).source, null)
})

test('secrets are set, kept and removed', async () => {
  /** @param {any} secrets */
  const deploy = async (secrets) => {
    const deployed = await client.deploy('acme.secrets', WASM, { language: 'wasm', secrets })
    return [deployed.secrets, deployed.changes]
  }
  assert.deepEqual(await deploy({ A: SECRET, B: SECRET }), [['A', 'B'], ['code', 'secrets.A', 'secrets.B']])
  await assert.rejects(deploy({ A: true, B: undefined }), /secrets\.B has the type Undefined/)
  assert.deepEqual(await deploy(undefined), [['A', 'B'], []])
  assert.deepEqual(await deploy({ A: true }), [['A'], ['secrets.B']])
  assert.deepEqual(await deploy({}), [[], ['secrets.A']])
})

test('a dry run stores nothing', async () => {
  assert.deepEqual((await client.deploy('acme.dry', WASM, { language: 'wasm', dryRun: true })).changes, ['code'])
  await assert.rejects(client.getDeployment('acme.dry'), NotFound)
})

test('a change can require a digest', async () => {
  const old = await client.deploy('acme.match', script(1), { language: 'js' })
  const { digest } = await client.deploy('acme.match', script(2), { language: 'js', ifMatch: old.digest })
  for (const ifMatch of [old.digest, '']) {
    await assert.rejects(client.deploy('acme.match', script(3), { language: 'js', ifMatch }), PreconditionFailed)
  }
  await assert.rejects(client.restoreDeployment('acme.match', 1, { ifMatch: old.digest }), PreconditionFailed)
  await assert.rejects(client.deleteDeployment('acme.match', { ifMatch: old.digest }), PreconditionFailed)
  await client.deleteDeployment('acme.match', { ifMatch: digest })
})

test('refusals have classes', async () => {
  await assert.rejects(client.deploy('acme.refused', 'export function {', { language: 'js' }), InvalidCode)
  const settings = { timeout: '1h' }
  await assert.rejects(client.deploy('acme.refused', WASM, { language: 'wasm', settings }), OverCeiling)
  // @ts-expect-error There is no such option.
  await assert.rejects(client.deploy('acme.refused', WASM, { language: 'wasm', dry_run: true }), /no option dry_run/)
})

test('no error shows a secret', async (t) => {
  /** @param {unknown} secrets */
  const optionsWith = (secrets) => ({ language: 'wasm', secrets })
  const valid = optionsWith({ KEY: SECRET })
  const echo = await startProxy(t, daemon, (request) => request.slice(-40))
  /** @type {[string, any, Function][]} */
  const cases = [
    [daemon.url, JSON.stringify(valid), TypeError],
    [daemon.url, optionsWith(new Map([['KEY', SECRET]])), TypeError],
    [daemon.url, optionsWith({ KEY: [SECRET] }), TypeError],
    [daemon.url, optionsWith({ KEY: `${SECRET}\ud800` }), BadRequest],
    [daemon.url, optionsWith({ KEY: `${SECRET}\0` }), BadRequest],
    [`http://127.0.0.1:${await reservePort()}`, valid, ConnectionFailed],
    [echo, valid, UnexpectedResponse],
  ]
  for (const [url, options, Kind] of cases) {
    await assert.rejects(
      new Client(url, { token }).deploy('acme.leak', WASM, options),
      (error) => error instanceof Kind && !inspect(error, { depth: null, showHidden: true }).includes(SECRET),
    )
  }
})

test('a deployment or a restore whose response is lost is repeated, and reports its own change', async (t) => {
  const { digest } = await client.deploy('acme.cut', script(1), { language: 'js' })
  const deployed = await (await losingAResponse(t)).deploy('acme.cut', script(2), { language: 'js', ifMatch: digest })
  assert.deepEqual([deployed.version, deployed.changes], [2, ['code']])
  const restored = await (await losingAResponse(t)).restoreDeployment('acme.cut', 1)
  assert.deepEqual([restored.version, restored.changes], [3, ['code']])
})

test('a deployment is not repeated if the daemon is gone', async (t) => {
  const unlucky = new Client(await startProxy(t, daemon, () => null), { token })
  await assert.rejects(unlucky.deploy('acme.gone', WASM, { language: 'wasm' }), ConnectionFailed)
})

test('a deletion is not repeated if its response is lost', async (t) => {
  await client.deploy('acme.lost', script(1), { language: 'js' })
  await client.setSchedule('acme.lost', 'acme.lost', {}, { cron: '0 0 1 1 *' })
  /** @type {((client: Client) => Promise<unknown>)[]} */
  const changes = [
    (client) => client.deleteDeployment('acme.lost'),
    (client) => client.deleteSchedule('acme.lost'),
  ]
  for (const change of changes) {
    const unlucky = await losingAResponse(t)
    await assert.rejects(change(unlucky), (error) => error instanceof ConnectionFailed && error.wasSent)
  }
})

test('setting a schedule is repeated if its response is lost', async (t) => {
  await client.deploy('acme.again', WASM, { language: 'wasm' })
  const unlucky = await losingAResponse(t)
  assert.equal((await unlucky.setSchedule('acme.again', 'acme.again', {}, { cron: '0 0 1 1 *' })).name, 'acme.again')
})

test("loading code outlasts the client's timeout", async (t) => {
  const silent = new Client(await startProxy(t, daemon, () => new Promise(() => {})), { token, timeout: 0 })
  const url = await startProxy(t, daemon, async (_, response) => {
    await assert.rejects(silent.listDeployments(), /timeout/)
    return response
  })
  const impatient = new Client(url, { token, timeout: 0 })
  assert.equal((await impatient.deploy('acme.slow', WASM, { language: 'wasm' })).version, 1)
  assert.deepEqual((await impatient.restoreDeployment('acme.slow', 1)).changes, [])
})

test('a schedule is set, replaced and deleted', async () => {
  await client.deploy('acme.report', WASM, { language: 'wasm' })
  const inTokyo = { cron: '0 3 1 1 *', zone: 'Asia/Tokyo' }
  const yearly = await client.setSchedule('acme.yearly', 'acme.report', { days: 7 }, inTokyo)
  assert.deepEqual([yearly.name, yearly.type, yearly.payload], ['acme.yearly', 'acme.report', { days: 7 }])
  assert.equal(yearly.upcoming[0].getUTCHours(), 18)

  const options = /** @type {const} */ ({ every: '365d', jitter: 1500, missed: 'skip', overlap: 'skip' })
  const { payload, raw } = await client.setSchedule('acme.yearly', 'acme.report', undefined, options)
  assert.deepEqual([payload, raw.cron, raw.every_ms, raw.jitter_ms], [{}, null, 365 * 86_400_000, 1500])
  assert.deepEqual([raw.missed, raw.overlap], ['skip', 'skip'])

  await client.deleteSchedule('acme.yearly')
  await assert.rejects(client.deleteSchedule('acme.yearly'), NotFound)
})

test('usage has every page', async () => {
  const days = [9, 8, 7, 6].map((ago) => new Date(Date.now() - ago * 86_400_000).toISOString().slice(0, 10))
  const db = new Database(join(daemon.path, 'jobq.db'), { timeout: WAIT_TIMEOUT })
  const insert = db.prepare('INSERT INTO jobs__usage VALUES (?, ?, 2, 1500, 7)')
  db.transaction(() => {
    // The daemon ends a page with the day that takes it to 10,000 entries.
    for (let number = 0; number < 10_000; number++) insert.run(Date.parse(days[1]), `acme.used.${number}`)
    for (const day of days) insert.run(Date.parse(day), 'acme.used.last')
    insert.run(Date.parse(days[2]), 'acme.x')
  }).immediate()
  db.close()

  const usage = await client.usage({ since: days[1], until: days[2], type: 'acme.used.*' })
  assert.equal(usage.length, 10_002)
  assert.deepEqual(usage.at(-1), { day: days[2], type: 'acme.used.last', attempts: 2, runMs: 1.5, fuel: 7 })
  assert.deepEqual(await client.usage({ since: undefined, type: 'acme.unused' }), [])
})
