import assert from 'node:assert/strict'
import { test } from 'node:test'
import { inspect as nodeInspect } from 'node:util'
import { describe, format, inspect } from '../sdk/attempt/inspect.js'

class Point {
  x = 1
}

test('values look as Node prints them', () => {
  for (const value of [
    'text',
    "it's",
    1,
    -0,
    10n,
    null,
    undefined,
    true,
    Symbol('s'),
    [],
    [1, [2, 'a']],
    {},
    { a: 1, 'b-c': { d: 'x' } },
    new Map([['a', { b: 1 }]]),
    new Set([1, 'z']),
    new Date(0),
    /a+/g,
    new Uint8Array(3),
    new Point(),
    Object.create(null),
    { f() {} },
    Point,
    { long: 'x'.repeat(50), other: 'y'.repeat(50) },
  ]) {
    assert.equal(inspect(value), nodeInspect(value))
  }
})

test('a circle and great depth end', () => {
  const circle = { name: 'a' }
  circle.self = circle
  assert.equal(inspect(circle), "{ name: 'a', self: [Circular] }")
  assert.match(inspect({ a: { b: { c: { d: { e: { f: {} } } } } } }), /\[Object\]/)
  assert.match(inspect(Array.from({ length: 150 }, (_, i) => i)), /\.\.\. 50 more items/)
})

test('an error has its stack, fields, cause and errors', () => {
  const cause = Object.assign(new TypeError('inner'), { code: 'E1' })
  const text = describe(new Error('outer', { cause }))
  assert.match(text, /^Error: outer\n    at .*\n[^]*\n  \[cause\]: TypeError: inner\n      at [^]* \{ code: 'E1' \}$/)
  assert.match(
    describe(new AggregateError([new Error('one'), 'two'], 'all')),
    /^AggregateError: all\n[^]*\[errors\]: Error: one[^]*\n  \[errors\]: 'two'$/,
  )
  assert.match(format(['failed:', cause]), /^failed: TypeError: inner\n/)
})

test('a log line takes the formats of printf', () => {
  assert.equal(format(['%s is %d%% of %j', 'n', '4', { a: 1 }, 'rest', [1]]), 'n is 4% of {"a":1} rest [ 1 ]')
  assert.equal(format(['%s %x']), '%s %x')
  assert.equal(format(['%s and %s', 'one']), 'one and %s')
})
