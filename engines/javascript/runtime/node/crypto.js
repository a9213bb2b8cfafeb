// `node:crypto`: hashes, HMAC and random values.

import { getRandomBytes } from 'wasi:random/random@0.2.12'
import { asBytes } from '../web/bytes.js'
import { crypto } from '../web/crypto.js'
import { constantTimeEqual, HASHES, hmac } from '../web/hashes.js'
import { unavailable } from './availability.js'
import { Buffer } from './buffer.js'

export const webcrypto = crypto
export const { getRandomValues, randomUUID, subtle } = crypto

const toBytes = (data, encoding) => asBytes(typeof data === 'string' ? Buffer.from(data, encoding) : data)

class Hash {
  #state

  constructor(state) {
    this.#state = state
  }

  update(data, encoding) {
    this.#state.update(toBytes(data, encoding))
    return this
  }

  digest(encoding) {
    const digest = Buffer.from(this.#state.digest())
    return Buffer.isEncoding(encoding) ? digest.toString(encoding) : digest
  }

  copy() {
    return new Hash(this.#state.clone())
  }
}

function hashOf(algorithm) {
  const hash = HASHES.get(algorithm.toLowerCase().replace('-', ''))
  if (hash === undefined) throw new Error(unavailable(`crypto's hash ${algorithm}`))
  return hash
}

export const getHashes = () => [...HASHES.keys()]
export const createHash = (algorithm) => new Hash(hashOf(algorithm).create())
export const createHmac = (algorithm, key) => new Hash(hmac.create(hashOf(algorithm), toBytes(key)))

export function randomBytes(size, callback) {
  const bytes = randomFillSync(Buffer.alloc(size))
  if (callback === undefined) return bytes
  setImmediate(callback, null, bytes)
}

export function randomFillSync(buffer, offset = 0, size) {
  const unit = buffer.BYTES_PER_ELEMENT ?? 1
  const bytes = asBytes(buffer).subarray(offset * unit, size === undefined ? undefined : (offset + size) * unit)
  bytes.set(getRandomBytes(BigInt(bytes.length)))
  return buffer
}

export function timingSafeEqual(left, right) {
  if (left.byteLength !== right.byteLength) throw new RangeError('Input buffers must have the same byte length')
  return constantTimeEqual(asBytes(left), asBytes(right))
}
