import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { parseRetryAfter } from '../http.js'
import { fatal, Headers, HttpError, retry } from '../index.js'
import { attempt, fake } from '../testing.js'

const API = 'https://api.example.com'

const outcome = (response, handle = ({ http }) => http.post(`${API}/charges?key=secret`).orThrow().status) => {
  const ctx = fake({ http: () => response })
  const { tag, val } = attempt((_, ctx) => handle(ctx), {}, ctx)
  return { tag, afterMs: val.afterMs, text: String(val.message ?? val).split('\n')[0] }
}

test('a request is sent as fetch would send it', () => {
  const ctx = fake({ http: () => ({ status: 201, json: { id: 7 } }) })
  const sent = () => ctx.requests.at(-1)
  assert.equal(ctx.http.post(`${API}/a`, { json: { n: 'é' }, headers: { 'X-Key': ' 1 ' } }).json().id, 7)
  assert.deepEqual(sent(), {
    method: 'POST',
    url: `${API}/a`,
    headers: { 'x-key': '1', 'content-type': 'application/json' },
    body: '{"n":"é"}',
  })
  ctx.http.fetch(new URL(API), { method: 'put', body: 'text', headers: [['Content-Type', 'a/b']] })
  assert.deepEqual([sent().method, sent().url, sent().headers], ['PUT', `${API}/`, { 'content-type': 'a/b' }])
  ctx.http.post(API, { body: new URLSearchParams({ q: 'a b' }) })
  assert.deepEqual([sent().body, sent().headers['content-type']], ['q=a+b', 'application/x-www-form-urlencoded;charset=UTF-8'])
  ctx.http.put(API, { body: new Uint8Array([104, 105]).subarray(1) })
  assert.deepEqual([sent().body, sent().headers], ['i', {}])
  ctx.http.get(API)
  assert.deepEqual([sent().method, sent().body], ['GET', undefined])
})

test('a malformed request is fatal and not sent', () => {
  const ctx = fake({ http: () => ({}) })
  const { http } = ctx
  for (const [request, why] of [
    [() => http.get(API, { body: 'x' }), /^GET https:\/\/api\.example\.com: a GET request has no body$/],
    [() => http.post(API, { body: {} }), /`body` is not a string/],
    [() => http.post(API, { body: 'x', json: 1 }), /both `json` and `body`/],
    [() => http.get(API, { signal: 1 }), /`signal` is not an option/],
    [() => http.get(API, { timeout: '5s' }), /`timeout` is not/],
    [() => http.get(API, { redirect: 'no' }), /`redirect` is not/],
  ]) {
    assert.throws(request, (error) => error instanceof HttpError && error.kind === 'invalid' && why.test(error.message))
    assert.equal(attempt(request, {}, ctx).tag, 'fatal')
  }
  assert.deepEqual(ctx.requests, [])
})

test('a response is read like that of fetch', () => {
  const { http } = fake({ http: () => ({ status: 404, headers: { 'X-One': 'a' }, body: '\ufeff{"a":"é"}', url: `${API}/b` }) })
  const response = http.get(`${API}/a`)
  assert.deepEqual([response.status, response.ok, response.redirected, response.url], [404, false, true, `${API}/b`])
  assert.deepEqual([response.headers.get('x-ONE'), response.headers.get('none')], ['a', null])
  assert.deepEqual([response.text(), response.json()], ['{"a":"é"}', { a: 'é' }])
  assert.deepEqual([response.bytes().length, response.arrayBuffer().byteLength], [13, 13])
})

test('a temporary status is a retry and any other is fatal', () => {
  for (const status of [408, 425, 429, 500, 503, 599]) {
    assert.deepEqual(outcome({ status }), { tag: 'retry', afterMs: undefined, text: `HttpError: POST ${API} answered ${status}` })
  }
  for (const status of [304, 400, 401, 404, 422, 600]) assert.equal(outcome({ status }).tag, 'fatal', String(status))
  assert.deepEqual(outcome({ status: 204 }), { tag: 'completed', afterMs: undefined, text: '204' })
})

test('Retry-After applies only to retries', () => {
  const headers = { 'Retry-After': '120' }
  for (const status of [408, 429, 503]) assert.deepEqual([outcome({ status, headers }).tag, outcome({ status, headers }).afterMs], ['retry-after', 120_000])
  assert.equal(outcome({ status: 404, headers }).tag, 'fatal')
  assert.equal(outcome({ status: 429, headers: { 'Retry-After': 'soon' } }).tag, 'retry')
  assert.equal(fake({ http: () => ({ status: 200, headers }) }).http.get(API).retryAfter, 120_000)
})

test('Retry-After is a number of seconds or a date', () => {
  const noon = 'Mon, 30 Nov 2026 12:00:00 GMT'
  for (const [value, ms] of [['120', 120_000], ['Mon, 30 Nov 2026 12:10:00 GMT', 600_000], ['99999999999999999999', 0xffff_ffff * 1000]]) {
    assert.equal(parseRetryAfter(value, noon), ms)
  }
  for (const value of ['', '0', '-1', '1.5', 'soon', noon, 'Mon, 30 Nov 2026 11:59:59 GMT']) assert.equal(parseRetryAfter(value, noon), undefined, value)
  const tomorrow = parseRetryAfter(new Date(Date.now() + 86_400_000).toUTCString(), null)
  assert.ok(tomorrow > 43_200_000 && tomorrow <= 86_400_000, String(tomorrow))
})

test('a failed request is a retry or fatal by its kind', () => {
  const tags = { denied: 'fatal', invalid: 'fatal', 'too-large': 'fatal', 'timed-out': 'retry', connect: 'retry', tls: 'retry', broken: 'retry' }
  for (const [kind, tag] of Object.entries(tags)) {
    const ctx = fake({ http: [{ url: API, error: kind }, { url: API, error: kind }] })
    assert.throws(() => ctx.http.get(API), { name: 'HttpError', kind })
    assert.equal(attempt(() => ctx.http.get(API), {}, ctx).tag, tag, kind)
  }
})

test('an error contains the start of the body', () => {
  assert.equal(outcome({ status: 422, body: '{\n "error":\t"no such plan"\u{1b}\n}' }).text, `HttpError: POST ${API} answered 422; body: { "error": "no such plan" }`)
  assert.equal(outcome({ status: 500, body: 'ñ'.repeat(5000) }).text, `HttpError: POST ${API} answered 500; body starts with: ${'ñ'.repeat(200)}…`)
})

test('a redirect that is not followed names its target without the query', () => {
  const response = { status: 302, headers: { Location: 'https://other.example/login?token=secret' } }
  const text = `HttpError: POST ${API} answered 302, a redirect to https://other.example/login`
  assert.deepEqual(outcome(response), { tag: 'fatal', afterMs: undefined, text })
  const { http } = fake({ http: () => response })
  assert.equal(http.get(API, { redirect: 'manual' }).status, 302)
  assert.throws(() => http.get(API, { redirect: 'error' }), { kind: 'status', status: 302 })
})

test('invalid JSON is a retry', () => {
  const { tag, text } = outcome({ body: '<html>busy</html>' }, ({ http }) => http.get(API).json())
  assert.equal(tag, 'retry')
  assert.match(text, /^HttpError: GET https:\/\/api\.example\.com didn't return the expected JSON: .*; body: <html>busy<\/html>$/)
})

test('headers ignore case and join values', () => {
  const headers = new Headers([['A', '1'], ['a', '2'], ['Set-Cookie', 'x=1'], ['set-cookie', 'y=2']])
  assert.deepEqual([...headers], [['a', '1, 2'], ['set-cookie', 'x=1'], ['set-cookie', 'y=2']])
  assert.deepEqual(headers.getSetCookie(), ['x=1', 'y=2'])
  headers.set('A', '3')
  headers.delete('set-cookie')
  assert.deepEqual([headers.has('a'), headers.get('A'), [...new Headers(headers)]], [true, '3', [['a', '3']]])
})

test('recorded exchanges are replayed, each once', () => {
  const exchanges = [
    { method: 'POST', url: API, json: { n: 1 }, response: { json: 'one' } },
    { method: 'POST', url: API, headers: { 'X-Key': 'k' }, response: { json: 'key' } },
    { url: API, response: { status: 204 } },
  ]
  const ctx = fake({ http: exchanges })
  assert.equal(ctx.http.post(API, { headers: { 'x-key': 'k' } }).json(), 'key')
  assert.equal(ctx.http.post(API, { json: { n: 1 } }).json(), 'one')
  assert.equal(ctx.unusedResponses(), 1)
  assert.throws(() => ctx.http.post(API, { json: { n: 1 } }), /no response is left/)
  assert.throws(() => attempt(() => ctx.http.post(API), {}, ctx), /no response is left for POST .*left:\n  GET https:\/\/api\.example\.com$/)
})

test('exchanges are read from a file', () => {
  const dir = mkdtempSync(join(tmpdir(), 'jobq-'))
  try {
    const file = join(dir, 'requests.json')
    writeFileSync(file, JSON.stringify([{ url: API, response: { status: 201, headers: { 'X-A': 1 }, body: 'made' } }, { url: API, error: 'timed-out' }]))
    const { http } = fake({ http: file })
    const response = http.get(API)
    assert.deepEqual([response.status, response.headers.get('x-a'), response.text()], [201, '1', 'made'])
    assert.throws(() => http.get(API), { kind: 'timed-out' })
  } finally {
    rmSync(dir, { recursive: true })
  }
})

test('an answer of the handler takes precedence', () => {
  const act = (answer) => (_, { http }) => {
    try {
      return http.get(API).orThrow()
    } catch (error) {
      throw answer(error)
    }
  }
  const ctx = fake({ http: () => ({ status: 404 }) })
  assert.deepEqual(attempt(act((error) => retry(error.message)), {}, ctx), retry(`GET ${API} answered 404`))
  assert.deepEqual(attempt(act((error) => fatal(String(error.status))), {}, ctx), fatal('404'))
})
