// The tests share one site, and run in order. Every saved script stays on its schedule, so the attacks add up.

import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { after, before, describe, test } from 'node:test'

import { HONEST, Site, waitFor } from './site.js'

const PING = await readFile('scripts/ping.js', 'utf8')
const NOTHING = 'export function handle() {}'
const HOSTILE_SECRET = 'the-secret-of-mallory'

const site = new Site()
before(() => site.start())
after(() => site.stop())

function hostileSource(name) {
  return readFile(`scripts/hostile/${name}.js`, 'utf8')
}

/** Saves one of the hostile scripts, and returns a run of it once each honest customer has had another. */
async function attack(name, fields = {}) {
  await site.save('mallory', { name, source: await hostileSource(name), secret: HOSTILE_SECRET, ...fields })
  const run = await site.waitForRun('mallory', name)
  await assertPingsArrive()
  return run
}

/** Waits for a new run of each honest customer, and checks that its receiver has accepted the latest ones. */
async function assertPingsArrive() {
  const since = new Date()
  for (const customer of Object.keys(HONEST)) {
    const run = await site.waitForRun(customer, 'ping', since)
    const { runs } = await site.script(customer, 'ping')
    for (const { status, error } of runs) assert.equal(status, 'completed', error)
    assert.equal(run.result, `verified ping ${run.id}`)
  }
}

function assertDead(run, error) {
  assert.equal(run.status, 'dead')
  assert.match(run.error, error)
}

describe('signing up', () => {
  test('creates a customer without scripts', async () => {
    await site.signUp('acme', 'pro')
    await site.signUp('globex', 'pro')
    const overview = await site.signUp('mallory', 'free')
    assert.deepEqual(overview, { customer: 'mallory', scripts: [], waiting: 0, usage: [] })
  })

  test('is refused for a name that is taken', async () => {
    const response = await site.post('/customers', { name: 'acme', plan: 'free' })
    assert.equal(response.status, 409)
    assert.equal((await site.tenant('acme')).plan, 'pro')
  })

  test('is refused for an invalid name or an unknown plan', async () => {
    assert.equal((await site.post('/customers', { name: 'acme.ping', plan: 'free' })).status, 400)
    assert.equal((await site.post('/customers', { name: 'initech', plan: 'unlimited' })).status, 400)
  })

  test('outlasts a restart of the application', async () => {
    await site.startApp()
    assert.equal((await site.overview('acme')).customer, 'acme')
  })
})

describe('an honest customer', () => {
  test('saves a script that signs its requests on a schedule', async () => {
    for (const [customer, { secret, origin }] of Object.entries(HONEST)) {
      await site.save(customer, { name: 'ping', source: PING.replace(HONEST.acme.origin, origin), secret })
    }
    await assertPingsArrive()
  })

  test('keeps the secret by leaving its field empty, and never sees it again', async () => {
    await site.save('acme', { name: 'ping', source: `${PING}// Edited.\n` })
    await assertPingsArrive()

    const page = await (await site.get('/customers/acme', 'text/html')).text()
    assert.match(page, /\/\/ Edited\./)
    assert.ok(!page.includes(HONEST.acme.secret))
  })

  test('sees the line of a syntax error, and keeps the working version', async () => {
    const source = '\nexport function handle() {\n  return 1 +* 2\n}\n'
    const response = await site.submit('acme', { name: 'ping', source }, 'text/html')
    assert.equal(response.status, 422)
    assert.match(await response.text(), /<pre role="alert">[^<]*ping\.js:3\b/)
    await assertPingsArrive()
  })

  test('is refused by the receiver with the wrong secret', async () => {
    await site.save('acme', { name: 'forged', source: PING, secret: HONEST.globex.secret })
    assertDead(await site.waitForRun('acme', 'forged'), /\b401\b/)
  })

  test('can use a cron expression', async () => {
    await site.save('globex', { name: 'nightly', source: NOTHING, schedule: '0 3 * * *' })
    assert.equal((await site.script('globex', 'nightly')).schedule, '0 3 * * *')
  })

  test('sees why a schedule is invalid, and keeps the previous one', async () => {
    for (const schedule of ['often', '0 25 * * *']) {
      const response = await site.submit('globex', { name: 'nightly', source: NOTHING, schedule })
      assert.equal(response.status, 400)
      const { refused } = await response.json()
      assert.ok(refused.error.includes(schedule), refused.error)
    }
    assert.equal((await site.script('globex', 'nightly')).schedule, '0 3 * * *')
  })
})

describe('the hostile customer', () => {
  test('cannot spin forever', async () => {
    assertDead(await attack('spin', { timeout: '1s' }), /time limit of 1s/)
  })

  test('cannot hog memory', async () => {
    assertDead(await attack('hog'), /memory limit of 64\.0 MiB/)
  })

  test("cannot call another customer's server", async () => {
    assertDead(await attack('trespass'), /HttpError: GET http:\/\/127\.0\.0\.1:\d+: denied/)
  })

  test("cannot enqueue another customer's script", async () => {
    assertDead(await attack('impersonate'), /`mallory.impersonate` may not enqueue `acme.ping`/)
  })

  test("cannot read another customer's run from a script", async () => {
    const { id } = await site.waitForRun('acme', 'ping')
    const source = (await hostileSource('snoop')).replaceAll('RUN_ID', id)
    assertDead(await attack('snoop', { source }), /is not a child or a dependency of this job/)
  })

  test("cannot open the page of another customer's run", async () => {
    const { id } = await site.waitForRun('acme', 'ping')
    assert.equal((await site.get(`/customers/acme/runs/${id}`, 'text/html')).status, 200)
    assert.equal((await site.get(`/customers/mallory/runs/${id}`, 'text/html')).status, 404)
  })

  test('can print no secret but their own, which is redacted', async () => {
    const run = await attack('leak')
    assert.equal(run.result, null)
    assert.match(run.error, /withheld, because it contains the secret SECRET/)
    assert.deepEqual(run.log, ['{"SECRET":"[secret SECRET]"}'])
  })

  test('cannot put markup on a page', async () => {
    const source = 'export function handle() { throw new Error("</textarea><script>") }'
    await site.save('mallory', { name: 'markup', source })
    const { id } = await site.waitForRun('mallory', 'markup')
    for (const path of ['/customers/mallory', `/customers/mallory/runs/${id}`]) {
      const page = await (await site.get(path, 'text/html')).text()
      assert.match(page, /Error: &#60;\/textarea&#62;&#60;script&#62;/)
      assert.doesNotMatch(page, /<script>/)
    }
  })

  test('cannot exceed the plan', async () => {
    const source = await hostileSource('spin')
    const response = await site.submit('mallory', { name: 'patient', source, timeout: '1h' })
    assert.equal(response.status, 403)
    const { refused } = await response.json()
    assert.equal(refused.error, '`settings.timeout` asks for 1h, but the ceiling for `mallory.*` allows at most 10s')
    assert.equal(await site.script('mallory', 'patient'), undefined)
  })

  test('cannot flood the queue', async () => {
    const run = await attack('flood')
    assert.match(run.result, /`max_pending` allows 50 waiting jobs of `mallory\.\*`/)

    // Each schedule adds at most one waiting job, so any more are copies.
    const { waiting, scripts } = await waitFor('the copies', async () => {
      const overview = await site.overview('mallory')
      return overview.waiting > overview.scripts.length && overview
    })
    assert.ok(waiting <= 50 + scripts.length, `${waiting} jobs are waiting`)
  })
})

test('usage is reported to each customer for their own scripts only', async () => {
  for (const customer of Object.keys(HONEST)) {
    const usage = await waitFor(`the usage of ${customer}`, async () => {
      const { usage } = await site.overview(customer)
      return usage.length > 0 && usage
    })
    for (const { type, attempts, runMs, fuel } of usage) {
      assert.ok(type.startsWith(`${customer}.`), type)
      assert.ok(attempts > 0 && runMs > 0 && fuel > 0)
    }
  }
})

describe('the operator', () => {
  test('suspends a customer, who can then read but not save', async () => {
    await site.administer('mallory', 'suspend')
    const response = await site.submit('mallory', { name: 'late', source: NOTHING })
    assert.equal(response.status, 409)
    assert.ok(await site.script('mallory', 'spin'))
    await assertPingsArrive()
  })

  test('resumes a customer, whose scripts then run again', async () => {
    const since = new Date()
    await site.administer('mallory', 'resume')
    await site.waitForRun('mallory', 'flood', since)
  })

  test('erases a customer, and can still bill them', async () => {
    await site.administer('mallory', 'erase')
    assert.equal(await site.tenant('mallory'), undefined)
    assert.equal((await site.get('/customers/mallory')).status, 404)
    await assertPingsArrive()

    const { usage } = await site.bill('mallory')
    assert.ok(usage.some(({ type }) => type === 'mallory.spin'))
    for (const { type } of usage) assert.ok(type.startsWith('mallory.'), type)
  })

  test("leaves no scripts or waiting jobs to the next owner of an erased customer's name", async () => {
    const { scripts, waiting } = await site.signUp('mallory', 'free')
    assert.deepEqual(scripts, [])
    assert.equal(waiting, 0)
  })
})
