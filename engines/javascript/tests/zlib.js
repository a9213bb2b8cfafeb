import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { promisify } from 'node:util'
import zlib from 'node:zlib'

const FORMATS = [
  ['gzip', 'gunzip', 'Gunzip'],
  ['gzip', 'unzip', 'Unzip'],
  ['deflate', 'unzip', 'Unzip'],
  ['deflate', 'inflate', 'Inflate'],
  ['deflateRaw', 'inflateRaw', 'InflateRaw'],
  ['brotliCompress', 'brotliDecompress', 'BrotliDecompress'],
]
const FAST = { params: { [zlib.constants.BROTLI_PARAM_QUALITY]: 2 } }

/** Decompresses in chunks that split the header and the trailer. */
function streamed(name, data) {
  const chunks = [data.subarray(0, 1), data.subarray(1, -3), data.subarray(-3)]
  return buffer(Readable.from(chunks).pipe(zlib[`create${name}`]()))
}

async function checkFormat(text, [compress, decompress, stream]) {
  const valid = zlib[`${compress}Sync`](text, FAST)
  const forms = [
    async (data) => zlib[`${decompress}Sync`](data),
    promisify(zlib[decompress]),
    (data) => streamed(stream, data),
  ]
  const invalid = [valid.subarray(0, -1), valid.subarray(0, valid.length >> 1), Buffer.alloc(20, 0xff)]
  if (compress === 'gzip' || compress === 'deflate') {
    const wrongChecksum = Buffer.from(valid)
    wrongChecksum[valid.length - (compress === 'gzip' ? 8 : 4)] ^= 1
    invalid.push(wrongChecksum)
  }
  for (const form of forms) {
    assert.ok(text.equals(await form(valid)), stream)
    for (const data of invalid) await assert.rejects(form(data), { code: /^(Z_|ERR__ERROR)/ }, stream)
  }
}

export async function handle() {
  const text = Buffer.from(Array.from({ length: 9000 }, (_, index) => index ** 2).join())
  for (const format of FORMATS) await checkFormat(text, format)

  const members = Buffer.concat([zlib.gzipSync('one'), zlib.gzipSync('two'), Buffer.alloc(5)])
  assert.equal(String(await streamed('Gunzip', members)), 'onetwo')

  const flushed = { finishFlush: zlib.constants.Z_SYNC_FLUSH }
  const unfinished = zlib.deflateRawSync('text', flushed)
  assert.equal(unfinished.subarray(-4).toString('hex'), '0000ffff')
  assert.equal(String(zlib.inflateRawSync(unfinished, flushed)), 'text')

  class Subclass extends zlib.DeflateRaw {}
  assert.ok(new Subclass() instanceof Subclass)

  const gzip = zlib.createGzip()
  gzip.write('one')
  gzip.params(1, 0, () => gzip.end('two'))
  assert.equal(String(zlib.gunzipSync(await buffer(gzip))), 'onetwo')
}
