// Reads and decodes the text files that users provide, within a limit on their size.

import { isUtf8 } from 'node:buffer'
import { closeSync, openSync, readSync } from 'node:fs'

import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js'

const MIB = 1 << 20

/**
 * Reads a file in UTF-8, or in UTF-16 with a byte order mark. Invalid bytes become U+FFFD.
 * @param {string} file
 * @param {number} maxMebibytes
 * @returns {{ text: string, hasInvalidBytes: boolean }}
 */
export function readLossyText(file, maxMebibytes) {
  const bytes = readStart(file, maxMebibytes * MIB + 1)
  if (bytes.length > maxMebibytes * MIB) throw new Error(`it is larger than ${maxMebibytes} MiB`)
  const text = legacyHookDecode(bytes, 'utf-8')
  return { text, hasInvalidBytes: text.includes('\uFFFD') && !isUtf8(bytes) }
}

/**
 * Like `readLossyText`, but refuses invalid bytes, and the NULs of UTF-16 without a byte order mark.
 * @param {string} file
 * @param {number} maxMebibytes
 * @returns {string}
 */
export function readText(file, maxMebibytes) {
  const { text, hasInvalidBytes } = readLossyText(file, maxMebibytes)
  const invalid = text.indexOf(hasInvalidBytes ? '\uFFFD' : '\0')
  if (invalid === -1) return text
  throw new Error(`line ${text.slice(0, invalid).split('\n').length} is not UTF-8 text; save the file as UTF-8`)
}

/**
 * @param {string} file
 * @param {number} maxBytes
 * @returns {Buffer}
 */
function readStart(file, maxBytes) {
  const buffer = Buffer.alloc(maxBytes)
  const descriptor = openSync(file, 'r')
  try {
    let length = 0
    while (length < maxBytes) {
      const count = readSync(descriptor, buffer, { offset: length })
      if (count === 0) break
      length += count
    }
    return buffer.subarray(0, length)
  } finally {
    closeSync(descriptor)
  }
}
