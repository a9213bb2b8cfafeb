import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import { ensureOk } from '../../src/index.js'
import { attempt, fake } from '../../src/testing.js'

const url = 'https://127.0.0.1:1/orders?token=secret'

const outcome = (exchange) =>
  attempt(() => ensureOk(fetch(url)).then(() => 'ok'), {}, fake({ http: [{ url, ...exchange }] }))

test('a temporary status is a retry and any other is fatal', async () => {
  const expected = { completed: [200, 204], retry: [408, 425, 429, 500, 503], fatal: [304, 400, 401, 404] }
  for (const [tag, statuses] of Object.entries(expected)) {
    for (const status of statuses) assert.equal((await outcome({ response: { status } })).tag, tag, String(status))
  }
})

test('Retry-After is a number of seconds or a date, and applies only to retries', async () => {
  const retryAfter = async (status, headers) => (await outcome({ response: { status, headers } })).val.afterMs
  const date = 'Wed, 21 Oct 2015 07:28:00 GMT'
  assert.equal(await retryAfter(503, { 'retry-after': '120' }), 120_000)
  assert.equal(await retryAfter(429, { 'retry-after': 'Wed, 21 Oct 2015 07:28:30 GMT', date }), 30_000)
  assert.equal(await retryAfter(503, { 'retry-after': 'soon' }), undefined)
  assert.equal(await retryAfter(404, { 'retry-after': '120' }), undefined)
})

test('a failed request is a retry or fatal by its kind', async () => {
  const expected = { retry: ['timed-out', 'connect', 'tls', 'broken'], fatal: ['denied', 'invalid', 'too-large'] }
  for (const [tag, kinds] of Object.entries(expected)) {
    for (const error of kinds) assert.equal((await outcome({ error })).tag, tag, error)
  }
})

test('an error has the origin and the start of the body, but not the query', async () => {
  const { val } = await outcome({ response: { status: 400, body: `no\n such ${'x'.repeat(1000)}` } })
  assert.match(val, /^HttpError: GET https:\/\/127\.0\.0\.1:1 answered 400; body starts with: no such x{192}…\n/)
  assert.doesNotMatch(val, /secret/)
})

test('each recorded exchange answers one matching request', async (t) => {
  const directory = mkdtempSync(`${tmpdir()}/jobq-`)
  t.after(() => rmSync(directory, { recursive: true }))
  const exchange = (n) => ({ method: 'POST', url, json: { n }, response: { json: n * 2 } })
  writeFileSync(`${directory}/requests.json`, JSON.stringify([exchange(1), exchange(2)]))
  const ctx = fake({ http: `${directory}/requests.json` })
  const post = async () => (await fetch(url, { method: 'POST', body: '{"n": 2}' })).json()
  assert.deepEqual(await attempt(post, {}, ctx), { tag: 'completed', val: 4 })
  assert.equal(ctx.unusedResponses(), 1)
  await assert.rejects(
    attempt(() => post().catch(() => 'ignored'), {}, ctx),
    /no response is left for POST/,
  )
})
