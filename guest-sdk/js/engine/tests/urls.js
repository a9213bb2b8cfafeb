import assert from 'node:assert/strict'
import { format, parse, urlToHttpOptions } from 'node:url'

const CHANGES = [
  ['port', 'x', 'http://a:81/'],
  ['host', '[::1]', 'http://[::1]:81/'],
  ['host', 'b:82', 'http://b:82/'],
  ['hostname', 'c d', 'http://b:82/'],
  ['pathname', 'a b?', 'http://b:82/a%20b%3F'],
]

function escapes() {
  const parts = { protocol: 'http', host: 'a', auth: 'u@:p/', pathname: 'b?', search: 'c', hash: 'd' }
  assert.equal(format(parts), 'http://u%40:p%2F@a/b%3F?c#d')
  assert.equal(parse('http://a/b c?{').path, '/b%20c?%7B')
  assert.equal(parse('//a/b').pathname, '//a/b')
  assert.equal(urlToHttpOptions(new URL('http://u:p%40@a')).auth, 'u:p@')
  assert.equal(new URLSearchParams('a=%E2+b').get('a'), '\ufffd b')
}

function parsesWithoutThrowing() {
  assert.equal(URL.parse('relative'), null)
  assert.equal(URL.parse('b', 'http://a').href, 'http://a/b')
  assert.equal(URL.parse('http://a', undefined).href, 'http://a/')
  assert.equal(URL.canParse('http://a', undefined), true)
}

export async function handle() {
  escapes()
  parsesWithoutThrowing()
  await assert.rejects(fetch(undefined), /Failed to parse URL/)
  const url = new URL('http://a:81/')
  for (const [property, value, expected] of CHANGES) {
    url[property] = value
    assert.equal(url.href, expected)
  }
  const { search, hash } = new URL('http://a/?#')
  assert.equal(search + hash, '')
  assert.throws(() => new URL('relative'), { name: 'TypeError', code: 'ERR_INVALID_URL' })
}
