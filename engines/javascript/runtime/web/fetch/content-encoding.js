// Decodes compressed responses.

import { Decompress } from 'fflate'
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
  if (coding === 'br') {
    await encoded.cancel()
    throw terminated(requestError(request, 'invalid', 'brotli is not supported: remove `br` from Accept-Encoding'))
  }
  const output = []
  const decompressor = new Decompress((chunk) => chunk.length > 0 && output.push(chunk))
  const push = (bytes, isLast) => {
    try {
      decompressor.push(bytes, isLast)
    } catch (error) {
      throw terminated(requestError(request, 'broken', `the ${coding} encoding is invalid: ${error.message}`))
    }
    return output.splice(0)
  }
  let isEmpty = true
  for await (const chunk of encoded) {
    isEmpty = false
    for (let offset = 0; offset < chunk.length; offset += SLICE) {
      yield* push(chunk.subarray(offset, offset + SLICE), false)
    }
  }
  if (!isEmpty) yield* push(new Uint8Array(), true)
}
