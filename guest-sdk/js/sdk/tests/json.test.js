import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'

import { decode, encode } from '../src/values/json.js'

test('values have one encoding', () => {
  const shared = { a: 1 }
  /** @type {[unknown, string][]} */
  const cases = [
    ['größe 日本 😀', '"größe 日本 😀"'],
    [new Date(1), '"1970-01-01T00:00:00.001Z"'],
    [[-(10n ** 30n), 1e20, 0.1], '[-1000000000000000000000000000000,1e+20,0.1]'],
    [{ a: undefined, b: [undefined, , null] }, '{"b":[null,null,null]}'],
    [{ url: new URL('https://example.com'), price: { toJSON: () => '1.10' } }, '{"url":"https://example.com/","price":"1.10"}'],
    [{ '\ud800': '\udc00' }, '{"\\ud800":"\\udc00"}'],
    [{ method() {}, symbol: Symbol(), items: [() => {}, Symbol()] }, '{"items":[null,null]}'],
    [[/a/, Object.assign(new Error('lost'), { code: 1 })], '[{},{"code":1}]'],
    [[shared, shared], '[{"a":1},{"a":1}]'],
    [new Response('', { status: 201 }), '{"ok":true,"status":201,"statusText":""}'],
  ]
  for (const [value, json] of cases) assert.equal(encode(value, 'payload'), json)
})

test('ordinary JSON is encoded as by JSON.stringify', () => {
  const value = JSON.parse(readFileSync(new URL('../package-lock.json', import.meta.url), 'utf8'))
  assert.equal(encode(value, 'payload'), JSON.stringify(value))
})

test('what JSON would damage is an error that names the path', () => {
  /** @type {unknown[]} */
  const cycle = []
  cycle.push(cycle)
  const values = [NaN, -Infinity, new Date(NaN), new Date(3e14), new Map(), new Set(), Buffer.of(1), new ArrayBuffer(1)]
  for (const value of [...values, new Blob([]), Promise.resolve(), cycle]) {
    assert.throws(() => encode({ items: [0, value] }, 'payload'), { name: 'TypeError', message: /^payload\.items\[1\].*: / })
  }
})

test('only integers outside the safe range become bigints', () => {
  assert.deepEqual(decode('[9007199254740991, 9007199254740992, -9007199254740993, 1e+20]'), [
    Number.MAX_SAFE_INTEGER, 2n ** 53n, -(2n ** 53n) - 1n, 1e20,
  ])
  assert.equal(decode('1234567890123456789'), 1234567890123456789n)
  const json = '{"__proto__":{"a":1},"n":1,"n":1000000000000000,"text":" 1234567890123456789","at":"2026-01-01T00:00:00Z"}'
  assert.deepEqual(decode(json), JSON.parse(json))
})
