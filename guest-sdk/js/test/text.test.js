import assert from 'node:assert/strict'
import { test } from 'node:test'
import { inspect as nodeInspect } from 'node:util'
import { structuredClone as clone } from '../web/structured-clone.js'
import { describe, format, inspect } from '../attempt/inspect.js'
import { lines } from '../toolchain/mappings.js'
import { prepareStackTrace, useSources } from '../attempt/source-map.js'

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

test('frames of the bundle point to the sources, and those of the runtime are left out', (t) => {
  // Line 2 of the bundle has line 1 of a.js and, from column 5, its line 3. Line 3 has line 3 of b.js.
  useSources({ names: ['a.js', 'b.js'], lines: Int32Array.from(lines(';AAAA,IAEA;ACAA')) })
  t.after(() => useSources(undefined))
  const site = (file, line, column) => ({
    getFunctionName: () => 'f',
    getFileName: () => file,
    getLineNumber: () => line,
    getColumnNumber: () => column,
  })
  const bundled = (line, column) => site('<input>', line, column)
  const sites = [bundled(2, 4), bundled(2, 5), site('user.js', 2, 1), bundled(1, 1), bundled(3, 9)]
  assert.equal(
    prepareStackTrace(new Error('no'), sites),
    'Error: no\n    at f (a.js:1)\n    at f (a.js:3)\n    at f (b.js:3)',
  )
})

test('a structured clone is like that of Node', () => {
  const value = {
    date: new Date(0),
    map: new Map([['a', new Set([1])]]),
    bytes: new Uint8Array([1, 2]).subarray(1),
    re: /a/g,
    list: [1, , 3],
    error: new RangeError('r'),
    none: undefined,
    big: 1n,
  }
  value.self = value
  const copy = clone(value)
  assert.deepEqual({ ...copy, self: 0, error: 0 }, { ...structuredClone(value), self: 0, error: 0 })
  assert.equal(copy.self, copy)
  assert.notEqual(copy.map, value.map)
  assert.ok(copy.error instanceof RangeError && copy.error.message === 'r' && copy.error !== value.error)
  for (const wrong of [() => 1, Symbol('s'), { f() {} }, new WeakMap(), Promise.resolve()]) {
    assert.throws(() => clone(wrong), { name: 'DataCloneError' })
  }
})
