import assert from 'node:assert/strict'
import { test } from 'node:test'
import { thrownAnswer } from '../../src/handler/answers.js'
import { Invocation } from '../../src/handler/invocation.js'
import { fatal, HttpError, retry, retryAfter, snooze } from '../../src/index.js'
import { NodeLoop } from '../../src/workflow/node-loop.js'

/** Resolves to the JSON of the result, or to the answer. A handler without steps needs nothing from its host. */
const invoke = (handle, payload = '{}') => new Invocation({}, new NodeLoop()).run(handle, payload).catch(thrownAnswer)

async function payloadOf(json) {
  let received
  await invoke((payload) => void (received = payload), json)
  return received
}

test('a thrown answer is returned as it is', () => {
  for (const answer of [retry('down'), retryAfter('busy', 30_000), fatal('bad'), snooze(60_000)]) {
    assert.equal(thrownAnswer(answer), answer)
  }
})

test('an error becomes a retry with its message and stack', () => {
  let thrown
  try {
    undefined.width
  } catch (error) {
    thrown = error
  }
  const { tag, val } = thrownAnswer(thrown)
  assert.equal(tag, 'retry')
  assert.match(val, /^TypeError: .*undefined.*\n +at .*answers\.test/)
})

test('a message that the stack lacks is added', () => {
  const error = Object.assign(new RangeError('too wide'), { stack: '    at handle (bundle.js:3)\n' })
  assert.deepEqual(thrownAnswer(error), retry('RangeError: too wide\n    at handle (bundle.js:3)'))
})

test('any other thrown value becomes a retry that describes it', () => {
  assert.deepEqual(thrownAnswer('no width'), retry('thrown: no width'))
  assert.deepEqual(thrownAnswer(undefined), retry('thrown: undefined'))
  assert.deepEqual(thrownAnswer({ code: 7 }), retry('thrown: { code: 7 }'))
})

test('the text of an error is bounded', () => {
  assert.equal(thrownAnswer(new Error('x'.repeat(1_000_000))).val.length, 4000)
  assert.equal(thrownAnswer('x\u{d83d}\u{de00}'.repeat(4000)).val.isWellFormed(), true)
})

test('an error decides even as the cause of another', () => {
  const answer = thrownAnswer(
    new Error('not charged', { cause: new HttpError('denied', 'GET https://a.example: not granted') }),
  )
  assert.equal(answer.tag, 'fatal')
  assert.match(answer.val, /^Error: not charged\n[^]*\[cause\]: HttpError: GET https:\/\/a\.example: not granted/)
  const circle = new Error('round')
  circle.cause = circle
  assert.equal(thrownAnswer(circle).tag, 'retry')
})

test('a delay is a number of milliseconds or a text with units', () => {
  assert.deepEqual(snooze(1.5), snooze(2))
  assert.deepEqual(snooze(-1), snooze(0))
  assert.deepEqual(retryAfter('busy', '1h30m'), retryAfter('busy', 5_400_000))
  assert.deepEqual(
    [snooze('250ms'), snooze('1.5s'), snooze('1d'), snooze('2w')].map(({ val }) => val),
    [250, 1500, 86_400_000, 1_209_600_000],
  )
  for (const wrong of [Number.NaN, Number.POSITIVE_INFINITY, '5', 'soon', '', null, undefined]) {
    assert.throws(() => snooze(wrong), /is not a duration/, String(wrong))
  }
})

test('a payload can be any JSON value', async () => {
  const { tag, val } = await invoke(() => {}, '{')
  assert.equal(tag, 'fatal')
  assert.match(val, /^bad payload: /)
  for (const value of [1, null, [], 'text']) assert.deepEqual(await payloadOf(JSON.stringify(value)), value)
})

test('a result is JSON', async () => {
  const result = (value) => invoke(() => value)
  assert.equal(await result({ at: new Date(0), text: '\ud800' }), '{"at":"1970-01-01T00:00:00.000Z","text":"\\ud800"}')
  assert.equal(await result(undefined), 'null')
})

test('large integers are exact', async () => {
  const json = '{"ids":[-1234567890123456789,7],"float":1e+20,"text":"\\" 1234567890123456789"}'
  const value = { ids: [-1234567890123456789n, 7], float: 1e20, text: '" 1234567890123456789' }
  assert.deepEqual(await payloadOf(json), value)
  assert.equal(await invoke(() => value), json)
})
