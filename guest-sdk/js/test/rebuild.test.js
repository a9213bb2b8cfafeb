import assert from 'node:assert/strict'
import { test } from 'node:test'
import { inspect } from 'node:util'
import { thrownAnswer } from '../sdk/attempt/answers.js'
import { Failures } from '../sdk/attempt/failures.js'

const LARGE = Array(5000).fill(0)

const store = (thrown) => new Failures().add('call', thrown, false)
const replay = (thrown) => new Failures().replay('call', { ...store(thrown), caughtBy: 'next' }, false)
const errorWith = (fields) => Object.assign(new Error('no'), fields)
const assertNotStored = (use, path) => assert.throws(use, ({ message }) => message.startsWith(`\`${path}\` wasn't stored`))

test('every use of a value that was not stored throws', () => {
  const error = replay(errorWith({ apiKey: '', body: { rows: LARGE }, list: [1, new Uint8Array(1)], code: 7 }))
  assertNotStored(() => error.apiKey === '', 'error.apiKey')
  assertNotStored(() => !error.apiKey, 'error.apiKey')
  assertNotStored(() => JSON.stringify(error), 'error.apiKey')
  assertNotStored(() => Array.isArray(error.body.rows), 'error.body.rows')
  assertNotStored(() => ({ ...error.body }), 'error.body.rows')
  assertNotStored(() => error.list.includes(2), 'error.list.1')
  assert.deepEqual([error.code, error.list[0], Object.keys(error.body)], [7, 1, ['rows']])
})

test('a value that was not stored can be replaced', () => {
  const error = replay(errorWith({ apiKey: 'hunter2' }))
  error.apiKey = null
  assert.equal(JSON.stringify(error), '{"apiKey":null}')
})

test('a set or a map that has lost a member is not stored', () => {
  const fields = { set: new Set([LARGE]), map: new Map([['password', 'hunter2']]), whole: new Map([['a', 1]]) }
  assert.doesNotMatch(store(errorWith(fields)).details, /hunter2/)
  const error = replay(errorWith(fields))
  assertNotStored(() => error.set.has(1), 'error.set')
  assertNotStored(() => error.map.get('password'), 'error.map')
  assert.deepEqual(error.whole, fields.whole)
})

test('a secret header throws when it is read', () => {
  const { headers } = replay(errorWith({ headers: new Headers({ 'set-cookie': 'id=1', 'retry-after': '3' }) }))
  const uses = [
    () => headers.get('Set-Cookie'),
    () => headers.getSetCookie(),
    () => Object.fromEntries(headers),
    () => [...headers.values()],
    () => headers.forEach(() => {}),
    () => new Headers(headers),
  ]
  for (const use of uses) assertNotStored(use, 'error.headers.set-cookie')
  assert.deepEqual([headers.get('retry-after'), headers.get('date'), headers.has('set-cookie')], ['3', null, true])
  assert.deepEqual([...headers.keys()], ['retry-after', 'set-cookie'])
  assert.match(inspect(headers), /'set-cookie': \[not stored\]/)
  headers.delete('set-cookie')
  assert.deepEqual([...headers], [['retry-after', '3']])
})

test('an error that has lost values can be printed and thrown again', () => {
  const originals = [
    errorWith({ rows: LARGE }),
    errorWith({ body: { list: [LARGE] } }),
    new Error('no', { cause: LARGE }),
    new AggregateError(LARGE, 'no'),
    new AggregateError([LARGE], 'no'),
  ]
  for (const original of originals) {
    const failures = new Failures()
    const error = failures.replay('call', { ...store(original), caughtBy: 'next' }, false)
    for (const thrown of [error, new Error('outer', { cause: error })]) {
      assert.match(inspect(thrown, { depth: 5 }), /Error: no/)
      assert.match(thrownAnswer(thrown).val, /Error: no.*\[not stored\]/s)
      assert.equal(failures.behind(thrown).length, 1)
    }
  }
})

test('a value stays lost when a replayed error fails another step', () => {
  const headers = new Headers({ cookie: 'id=1', age: '3' })
  const error = replay(replay(errorWith({ rows: LARGE, body: { rows: LARGE, code: 7 }, list: [LARGE, 1], headers })))
  assertNotStored(() => error.rows, 'error.rows')
  assertNotStored(() => error.body.rows, 'error.body.rows')
  assertNotStored(() => error.headers.get('cookie'), 'error.headers.cookie')
  assert.deepEqual([error.body.code, error.list[1], error.headers.get('age')], [7, 1, '3'])
})

test('the message of a long thrown value is cut', () => {
  const text = 'é'.repeat(3000)
  assert.equal(store(text).message, `"${text.slice(0, 999)}`)
  assert.equal(replay(text), text.slice(0, 1000))
  assert.match(store({ reason: text }).message, /^\{"reason":"é{900}/)
  assert.equal(store({ password: 'hunter2', code: 7n }).message, '{"password":"[not stored]","code":"7"}')
})
