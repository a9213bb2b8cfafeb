import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Collator } from '../intl/collator.js'

const ASCII = Array.from({ length: 95 }, (_, i) => String.fromCharCode(32 + i))
const PIECES = [...'aAeEéÉèêëěėęēĕäåãőçz -', '', '0', '02', '2', '10']
const WORDS = [...ASCII, ...PIECES.flatMap((first) => PIECES.map((second) => first + second))]

test("the order is that of Node's collator", () => {
  const sensitivities = ['base', 'accent', 'case', 'variant'].map((sensitivity) => ({ sensitivity }))
  for (const options of [...sensitivities, { numeric: true }]) {
    const sorted = (Class) => WORDS.toSorted(new Class('en', options).compare)
    assert.deepEqual(sorted(Collator), sorted(Intl.Collator), JSON.stringify(options))
  }
})

test('what has other rules is refused', () => {
  assert.throws(() => new Collator('sv'), /the locale sv/)
  assert.throws(() => new Collator('en', { caseFirst: 'upper' }), /the option caseFirst/)
  assert.throws(() => new Collator().compare('ß', 'a'), /U\+00DF/)
})
