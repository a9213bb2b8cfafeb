// `Buffer`. The package lacks the encoding base64url, and converts text in loops that are slow in an interpreter.

import { Buffer } from 'buffer/index.js'

export { Buffer }

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

/** Like Node, this accepts both alphabets, skips other characters and stops at the padding. */
function parseBase64(text) {
  const digits = text
    .split('=', 1)[0]
    .replace(/[^\w+/-]/g, '')
    .replaceAll('-', '+')
    .replaceAll('_', '/')
  return Uint8Array.fromBase64(digits.length % 4 === 1 ? digits.slice(0, -1) : digits)
}

const UTF8 = { parse: (text) => encoder.encode(text), format: (bytes) => decoder.decode(bytes) }

const CODECS = new Map([
  ['utf8', UTF8],
  ['utf-8', UTF8],
  ['base64', { parse: parseBase64, format: (bytes) => bytes.toBase64() }],
  [
    'base64url',
    { parse: parseBase64, format: (bytes) => bytes.toBase64({ alphabet: 'base64url', omitPadding: true }) },
  ],
])

const codec = (encoding) => CODECS.get(String(encoding || 'utf8').toLowerCase())

const { from, byteLength, isEncoding } = Buffer
const { toString } = Buffer.prototype

Buffer.from = (value, encoding, length) => {
  const bytes = typeof value === 'string' ? codec(encoding)?.parse(value) : undefined
  return bytes === undefined ? from(value, encoding, length) : Object.setPrototypeOf(bytes, Buffer.prototype)
}

Buffer.byteLength = (value, encoding) => byteLength(value, encoding === 'base64url' ? 'base64' : encoding)
Buffer.isEncoding = (encoding) => encoding === 'base64url' || isEncoding(encoding)

Buffer.prototype.toString = function (encoding, start = 0, end = this.length) {
  return (
    codec(encoding)?.format(this.subarray(Math.max(start, 0), Math.max(end, 0))) ??
    toString.call(this, encoding, start, end)
  )
}
