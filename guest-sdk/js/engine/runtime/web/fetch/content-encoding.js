// Decodes compressed responses.

import { pipeline, Readable } from 'node:stream'
import { createBrotliDecompress, createInflateRaw, createUnzip } from 'node:zlib'
import { requestError, terminated } from './errors.js'

/** Deflate expands its input at most 1,032 times, so slices of this size bound the memory of one step. */
const SLICE = 16 << 10

/** The codings of a `Content-Encoding` header, in the order in which they must be removed. */
export function contentCodings(header) {
  const codings =
    header
      ?.toLowerCase()
      .split(',')
      .map((coding) => coding.trim()) ?? []
  // As in Node, a body with an unknown coding is returned as it is.
  return codings.every((coding) => ['gzip', 'x-gzip', 'deflate', 'br'].includes(coding)) ? codings.reverse() : []
}

/** The stream without its codings. */
export const decodeContent = (request, stream, codings) =>
  codings.reduce((encoded, coding) => ReadableStream.from(decompress(request, encoded, coding)), stream)

async function* decompress(request, encoded, coding) {
  const chunks = slices(encoded)
  const first = await chunks.next()
  if (first.done) return

  const decompressor = createDecompressor(coding, first.value)
  decompressor.write(first.value)
  // The loop below gets the errors of both streams.
  pipeline(Readable.from(chunks), decompressor, () => {})
  try {
    for await (const chunk of decompressor) yield new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length)
  } catch (error) {
    if (!/^(Z_|ERR_)/.test(error.code)) throw error
    throw terminated(requestError(request, 'broken', `the ${coding} encoding is invalid: ${error.message}`))
  }
}

function createDecompressor(coding, firstBytes) {
  if (coding === 'br') return createBrotliDecompress()
  // Some servers send `deflate` without its zlib header, whose compression method is 8.
  const isRaw = coding === 'deflate' && (firstBytes[0] & 0x0f) !== 8
  return isRaw ? createInflateRaw() : createUnzip()
}

async function* slices(stream) {
  for await (const chunk of stream) {
    for (let offset = 0; offset < chunk.length; offset += SLICE) yield chunk.subarray(offset, offset + SLICE)
  }
}
