// The global `crypto`.

import { getRandomBytes } from 'wasi:random/random@0.2.12'
import { asBytes } from './bytes.js'
import { subtle } from './subtle-crypto.js'

const MAX_RANDOM_BYTES = 65_536

export const crypto = {
  subtle,
  getRandomValues(array) {
    if (array.byteLength > MAX_RANDOM_BYTES) {
      throw new DOMException(`at most ${MAX_RANDOM_BYTES} bytes at once`, 'QuotaExceededError')
    }
    asBytes(array).set(getRandomBytes(BigInt(array.byteLength)))
    return array
  },
  randomUUID() {
    const bytes = getRandomBytes(16n)
    bytes[6] = (bytes[6] & 0x0f) | 0x40
    bytes[8] = (bytes[8] & 0x3f) | 0x80
    return bytes.toHex().replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
  },
}
