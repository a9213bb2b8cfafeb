import assert from 'node:assert/strict'
import { test } from 'node:test'
import { inspect as nodeInspect } from 'node:util'
import { structuredClone as clone } from '../clone.js'
import { describe, format, inspect } from '../inspect.js'
import { lines } from '../mappings.js'
import { sourceStack } from '../source-map.js'
import { decode, encode } from '../utf8.js'

class Point {
  x = 1
}

test('values look as Node prints them', () => {
  for (const value of [
    'text', "it's", 1, -0, 10n, null, undefined, true, Symbol('s'), [], [1, [2, 'a']], {}, { a: 1, 'b-c': { d: 'x' } },
    new Map([['a', { b: 1 }]]), new Set([1, 'z']), new Date(0), /a+/g, new Uint8Array(3), new Point(), Object.create(null),
    { f() {} }, Point,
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
  assert.match(describe(new AggregateError([new Error('one'), 'two'], 'all')), /^AggregateError: all\n[^]*\[errors\]: Error: one[^]*\n  \[errors\]: 'two'$/)
  assert.match(format(['failed:', cause]), /^failed: TypeError: inner\n/)
})

test('a log line takes the formats of printf', () => {
  assert.equal(format(['%s is %d%% of %j', 'n', '4', { a: 1 }, 'rest', [1]]), 'n is 4% of {"a":1} rest [ 1 ]')
  assert.equal(format(['%s %x']), '%s %x')
  assert.equal(format(['%s and %s', 'one']), 'one and %s')
})

test('frames of the bundle point to the sources', () => {
  // Line 1 has nothing; on line 2 source 0 line 5 begins at column 1, and source 1 line 1 at column 11.
  const mapped = lines(';AAIA,UCJA')
  assert.deepEqual(mapped, [2, 1, 0, 5, 2, 11, 1, 1])
  const bytes = Buffer.from(new Int32Array(mapped).buffer)
  globalThis.__jobqSources = { names: ['handler.js', 'jobq/host.js'], lines: new Int32Array(mapped) }
  try {
    assert.equal(bytes.length, 32)
    assert.equal(sourceStack('    at f (/build/bundle.js:2:4)\n    at g (/build/bundle.js:2:30)\n'), '    at f (handler.js:5)')
    assert.equal(sourceStack('    at f (/build/bundle.js:1:1)'), '    at f (/build/bundle.js:1:1)')
  } finally {
    delete globalThis.__jobqSources
  }
})

test('UTF-8 is written and read', () => {
  for (const text of ['', 'ascii', 'é€😀\0']) {
    assert.deepEqual(encode(text), new TextEncoder().encode(text))
    assert.equal(decode(encode(text)), text)
  }
  assert.deepEqual(encode('\ud800'), new Uint8Array([0xef, 0xbf, 0xbd]))
  for (const bytes of [[0xff], [0xc3], [0x61, 0xe2, 0x82], [0xf0, 0x9f, 0x98, 0x41], [0xc0, 0x80], [0xed, 0xa0, 0x80], [0xe0, 0x80, 0x80], [0xf4, 0x90, 0x80, 0x80], [0xc3, 0xa9, 0xf8]]) {
    assert.equal(decode(new Uint8Array(bytes)), new TextDecoder('utf-8', { ignoreBOM: true }).decode(new Uint8Array(bytes)), String(bytes))
    assert.throws(() => decode(new Uint8Array(bytes), true), TypeError)
  }
})

test('a structured clone is like that of Node', () => {
  const value = { date: new Date(0), map: new Map([['a', new Set([1])]]), bytes: new Uint8Array([1, 2]).subarray(1), re: /a/g, list: [1, , 3], error: new RangeError('r'), none: undefined, big: 1n }
  value.self = value
  const copy = clone(value)
  assert.deepEqual({ ...copy, self: 0, error: 0 }, { ...structuredClone(value), self: 0, error: 0 })
  assert.equal(copy.self, copy)
  assert.notEqual(copy.map, value.map)
  assert.ok(copy.error instanceof RangeError && copy.error.message === 'r' && copy.error !== value.error)
  for (const wrong of [() => 1, Symbol('s'), { f() {} }, new WeakMap(), Promise.resolve()]) assert.throws(() => clone(wrong), { name: 'DataCloneError' })
})
