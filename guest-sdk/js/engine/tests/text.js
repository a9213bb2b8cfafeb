import assert from 'node:assert/strict'
import { text } from 'node:stream/consumers'

function buffers() {
  const bytes = Buffer.from([0, 0xfb, 0xff, 0xfe, 1])
  const texts = { base64: '+//+AQ==', base64url: '-__-AQ', hex: 'fbfffe01', latin1: 'ûÿþ\x01' }
  for (const [encoding, expected] of Object.entries(texts)) {
    assert.equal(bytes.toString(encoding, 1), expected)
    assert.deepEqual(Buffer.from(expected, encoding), bytes.subarray(1))
    const short = Buffer.alloc(3)
    assert.equal(short.write(expected, 1, encoding), 2)
    assert.deepEqual(short, bytes.subarray(0, 3))
  }
  assert.equal(bytes.compare(bytes, 0, 2, 2, 4), 1)
  for (const lax of ['YWJj', 'YW\nJj', 'YW*Jj=', 'YWJjZ']) assert.equal(Buffer.from(lax, 'base64').toString(), 'abc')
  assert.equal(Buffer.byteLength('a G k', 'base64'), 3)
  assert.equal(Buffer.from('a\nb\nc').lastIndexOf('\n', 'utf8'), 3)
}

function numbers() {
  const bytes = Buffer.alloc(9).subarray(1)
  for (const [type, written, read] of [
    ['Int8', -1.5, -1],
    ['Int32BE', -1.5, -1],
    ['FloatLE', 2 ** 24 + 1, 2 ** 24],
    ['DoubleBE', 0.1, 0.1],
  ]) {
    bytes[`write${type}`](written)
    assert.equal(bytes[`read${type}`](), read)
  }
}

export async function handle() {
  buffers()
  numbers()
  assert.deepEqual([...new TextEncoder().encode('\ud800')], [0xef, 0xbf, 0xbd])
  assert.deepEqual(new TextEncoder().encodeInto('😀😀', new Uint8Array(5)), { read: 2, written: 4 })
  const halves = ReadableStream.from(['\ud83d', '\ude00', '\ud83d'])
  assert.equal(await text(halves.pipeThrough(new TextEncoderStream())), '😀\ufffd')
}
