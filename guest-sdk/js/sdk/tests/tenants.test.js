import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'

import { Client, NotFound, Unauthorized, WrongState } from '../src/index.js'

import { Daemon, OPERATOR_TOKEN, WAIT_TIMEOUT } from './daemon.js'
import { startProxy } from './proxy.js'

const SCRIPT = 'export function handle() {}'

/** @type {Daemon} */
let daemon
/** @type {Client} */
let operator

before(async () => {
  daemon = await Daemon.start('jobq.db', 'the-token-of-acme')
  operator = clientWith(OPERATOR_TOKEN)
})
after(() => daemon.close())

/** @param {string | null} token */
function clientWith(token, url = daemon.url) {
  assert.ok(token)
  return new Client(url, { token, timeout: WAIT_TIMEOUT })
}

test('a tenant is created, suspended, resumed and deleted', async () => {
  const created = await operator.setTenant('globex', { plan: 'free' })
  assert.ok(created.createdAt.getTime() > 0)
  assert.deepEqual(await operator.getTenant('globex'), { ...created, token: null })
  const globex = clientWith(created.token)
  await globex.deploy('globex.work', SCRIPT, { language: 'js' })

  const suspended = await operator.setTenant('globex', { suspended: true })
  assert.deepEqual(suspended, { ...created, suspended: true, token: null })
  await assert.rejects(globex.enqueue('globex.work'), { constructor: WrongState, code: 'suspended' })
  await operator.setTenant('globex', { suspended: false })
  await globex.enqueue('globex.work')

  await operator.deleteTenant('globex')
  await assert.rejects(operator.getTenant('globex'), NotFound)
})

test('rotating replaces a token that was lost with its response', async (t) => {
  /** @type {string[]} */
  const responses = []
  const url = await startProxy(t, daemon, (_, response) => {
    responses.push(response)
    return responses.length === 1 ? null : response
  })
  const created = await clientWith(OPERATOR_TOKEN, url).setTenant('initech', { plan: 'free' })
  assert.equal(created.token, null)

  const rotated = await operator.rotateTenantToken('initech')
  assert.deepEqual(await clientWith(rotated.token).listDeployments(), [])
  const lost = JSON.parse(responses[0])
  await assert.rejects(clientWith(lost.token).listDeployments(), Unauthorized)
})

test('the list of tenants has every page', async () => {
  // A page has 200 tenants.
  const names = Array.from({ length: 201 }, (_, index) => `paged-${1000 + index}`)
  for (const name of names) await operator.setTenant(name, { plan: 'free' })

  const tenants = await operator.listTenants()
  const listed = tenants.map(({ name }) => name).filter((name) => name.startsWith('paged-'))
  assert.deepEqual(listed, names)
})
