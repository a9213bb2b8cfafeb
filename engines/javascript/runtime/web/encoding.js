// `TextEncoder` and `TextDecoder`, with their streams.

import { TextEncoder as PortableEncoder } from '@exodus/bytes/encoding-lite.js'
import { concatBytes } from './bytes.js'

export { TextDecoder, TextDecoderStream, TextEncoderStream } from '@exodus/bytes/encoding-lite.js'

/** Text is encoded in slices of this length, because percent-encoding makes it up to nine times as long. */
const SLICE = 1 << 16

/** Encodes with the engine's built-in functions, which are about seven times as fast as the polyfill's loop. */
export class TextEncoder extends PortableEncoder {
  encode(input = '') {
    const text = `${input}`.toWellFormed()
    const chunks = []
    for (let start = 0, end; start < text.length; start = end) {
      end = start + SLICE
      // Keeps a surrogate pair together.
      if (text.codePointAt(end - 1) > 0xffff) end++
      chunks.push(Uint8Array.fromBase64(btoa(unescape(encodeURI(text.slice(start, end))))))
    }
    return concatBytes(chunks)
  }
}
