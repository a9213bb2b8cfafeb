import assert from 'node:assert/strict'

/** Patterns that begin with `^`, but can match later. */
const NOT_ANCHORED = [/^a|b/, /b|^a/, /(?:^a)?b/, /(?:^a)*b/, /(?:^a)??b/, /(^a|)b/, /(?:^a){0,2}b/, /(?!^)b/, /^b/m]

export function handle() {
  for (const pattern of NOT_ANCHORED) assert.equal(pattern.exec('x\nb')?.index, 2, `${pattern}`)
  assert.deepEqual([...'ab'.match(/^(a)|^(b)/)], ['a', 'a', undefined])
  assert.equal('aaa'.replace(/^a/g, 'b'), 'baa')
  assert.deepEqual('aXa'.split(/^a/), ['', 'Xa'])

  // If each of these searched the text, this loop would take days and the attempt would time out.
  const text = 'x'.repeat(10 << 20)
  for (let count = 0; count < 100_000; count++) {
    if (/^#/.test(text) || /^(#)|^-|(^=)/.test(text)) throw new Error('it matched')
  }
}
