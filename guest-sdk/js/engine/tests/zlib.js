import assert from 'node:assert/strict'
import { once } from 'node:events'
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

function checkOptions(text) {
  // A match at the very start, which has nothing to refer to.
  assert.throws(() => zlib.inflateRawSync(Buffer.from('030200', 'hex')), { message: 'invalid distance too far back' })

  assert.equal(zlib.deflateSync(text, { windowBits: 9 })[0], 0x18)
  assert.throws(() => zlib.inflateSync(zlib.deflateSync(text), { windowBits: 9 }), { message: 'invalid window size' })
  const repeated = Buffer.concat([text.subarray(0, 4000), text.subarray(0, 4000)])
  const size = (options) => zlib.deflateRawSync(repeated, options).length
  assert.ok(size({ windowBits: 9 }) > 1.5 * size())
  assert.ok(size({ strategy: zlib.constants.Z_HUFFMAN_ONLY }) > 1.5 * size())

  const dictionary = text.subarray(0, 1000)
  const short = zlib.deflateSync(dictionary, { dictionary })
  assert.ok(short.length < 50 && dictionary.equals(zlib.inflateSync(short, { dictionary })))
  assert.throws(() => zlib.inflateSync(short), { code: 'Z_NEED_DICT', message: 'Missing dictionary' })
  assert.throws(() => zlib.inflateSync(short, { dictionary: text }), { code: 'Z_NEED_DICT', message: 'Bad dictionary' })

  assert.throws(() => zlib.gzipSync(text, { maxOutputLength: 10 }), { code: 'ERR_BUFFER_TOO_LARGE' })
  const padded = Buffer.concat([short, text])
  assert.equal(zlib.inflateSync(padded, { dictionary, info: true }).engine.bytesWritten, short.length)
}

/** Writes to a stream, and returns what it has produced after a flush. */
async function flushWith(stream, data, kind) {
  stream.write(data)
  await new Promise((resolve) => stream.flush(kind, resolve))
  return stream.read()
}

async function checkFlushes(text) {
  const { BROTLI_OPERATION_FLUSH, Z_FULL_FLUSH, Z_SYNC_FLUSH } = zlib.constants
  const part = text.subarray(0, 1000)

  // What follows a full flush can be read by itself.
  const deflate = zlib.createDeflateRaw()
  await flushWith(deflate, part, Z_FULL_FLUSH)
  const second = await flushWith(deflate, part, Z_FULL_FLUSH)
  assert.ok(part.equals(zlib.inflateRawSync(second, { finishFlush: Z_SYNC_FLUSH })))

  await new Promise((resolve) => deflate.params(0, 0, resolve))
  assert.ok((await flushWith(deflate, part, Z_SYNC_FLUSH)).includes(part))

  const decoder = zlib.createBrotliDecompress()
  decoder.write(await flushWith(zlib.createBrotliCompress(FAST), part, BROTLI_OPERATION_FLUSH))
  assert.ok(part.equals((await once(decoder, 'data'))[0]))
}

export async function handle() {
  const text = Buffer.from(Array.from({ length: 9000 }, (_, index) => index ** 2).join())
  for (const format of FORMATS) await checkFormat(text, format)
  checkOptions(text)
  await checkFlushes(text)

  const members = Buffer.concat([zlib.gzipSync('one'), zlib.gzipSync('two'), Buffer.alloc(5)])
  assert.equal(String(await streamed('Gunzip', members)), 'onetwo')

  const flushed = { finishFlush: zlib.constants.Z_SYNC_FLUSH }
  const unfinished = zlib.deflateRawSync('text', flushed)
  assert.equal(unfinished.subarray(-4).toString('hex'), '0000ffff')
  assert.equal(String(zlib.inflateRawSync(unfinished, flushed)), 'text')

  class Subclass extends zlib.DeflateRaw {}
  assert.ok(new Subclass() instanceof Subclass)
  const inherited = Object.create(zlib.Gzip.prototype)
  zlib.Gzip.call(inherited)
  assert.equal(String(zlib.gunzipSync(await buffer(inherited.end('text')))), 'text')

  const gzip = zlib.createGzip()
  gzip.write('one')
  gzip.params(1, 0, () => gzip.end('two'))
  assert.equal(String(zlib.gunzipSync(await buffer(gzip))), 'onetwo')
}
