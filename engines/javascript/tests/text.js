import assert from 'node:assert/strict'
import { text } from 'node:stream/consumers'

export async function handle() {
  assert.deepEqual([...new TextEncoder().encode('\ud800')], [0xef, 0xbf, 0xbd])
  const halves = ReadableStream.from(['\ud83d', '\ude00', '\ud83d'])
  assert.equal(await text(halves.pipeThrough(new TextEncoderStream())), '😀\ufffd')
}
