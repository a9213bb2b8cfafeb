import assert from 'node:assert/strict'

const CHANGES = [
  ['port', 'x', 'http://a:81/'],
  ['host', '[::1]', 'http://[::1]:81/'],
  ['host', 'b:82', 'http://b:82/'],
  ['hostname', 'c d', 'http://b:82/'],
  ['pathname', 'a b?', 'http://b:82/a%20b%3F'],
]

export function handle() {
  const url = new URL('http://a:81/')
  for (const [property, value, expected] of CHANGES) {
    url[property] = value
    assert.equal(url.href, expected)
  }
  const { search, hash } = new URL('http://a/?#')
  assert.equal(search + hash, '')
  assert.throws(() => new URL('relative'), { name: 'TypeError', code: 'ERR_INVALID_URL' })
}
