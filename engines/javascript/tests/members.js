import assert from 'node:assert/strict'
import buffer from 'node:buffer'
import { createSecretKey } from 'node:crypto'
import fs from 'node:fs'
import { isReadable, Readable } from 'node:stream'
import { StringDecoder } from 'node:string_decoder'
import { types } from 'node:util'

export function handle() {
  assert.equal(new StringDecoder().write(Buffer.from([0x61, 0xe2])), 'a')
  assert.equal(Buffer.from('abc').utf8Slice(1, 2), 'b')
  assert.ok(types.isKeyObject(createSecretKey('key')))
  assert.ok(isReadable(Readable.from([])))
  assert.equal(fs.R_OK, 4)
  assert.equal(buffer.Blob, Blob)
  for (const name of ['Blob', 'File', 'FormData', 'URLSearchParams']) assert.equal(globalThis[name].name, name)
  assert.ok(Intl.supportedValuesOf('timeZone').includes('Europe/Berlin'))
}
