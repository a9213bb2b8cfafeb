// `crypto.subtle`, for digests and HMAC. Everything else rejects with a NotSupportedError.

import { getRandomBytes } from 'wasi:random/random@0.2.12'
import { asBytes } from './bytes.js'
import { constantTimeEqual, HASHES, hmac } from './hashes.js'

const DIGESTS = ['SHA-1', 'SHA-256', 'SHA-384', 'SHA-512']

/** The bytes of each key. */
const secrets = new WeakMap()

export class CryptoKey {
  type = 'secret'

  get [Symbol.toStringTag]() {
    return 'CryptoKey'
  }
}

const nameOf = (algorithm) => String(algorithm?.name ?? algorithm).toUpperCase()

function notSupported(what) {
  const message = `${what} is not supported: crypto.subtle only has ${DIGESTS.join(', ')} and HMAC`
  return new DOMException(`${message}; use a pure JavaScript package or an external worker`, 'NotSupportedError')
}

function hashOf(algorithm) {
  const name = nameOf(algorithm)
  if (!DIGESTS.includes(name)) throw notSupported(name)
  return HASHES.get(name.replace('SHA-', 'sha'))
}

function requireHmac(algorithm) {
  if (nameOf(algorithm) !== 'HMAC') throw notSupported(nameOf(algorithm))
}

function createKey(secret, { hash, length = secret.length * 8 }, extractable, usages) {
  hashOf(hash)
  if (length === 0 || length !== secret.length * 8) throw new DOMException('Invalid key length', 'DataError')
  if (usages.length === 0 || usages.some((usage) => usage !== 'sign' && usage !== 'verify')) {
    throw new DOMException('an HMAC key must have the usage `sign` or `verify`, and no other', 'SyntaxError')
  }
  const algorithm = { name: 'HMAC', hash: { name: nameOf(hash) }, length }
  const key = Object.assign(new CryptoKey(), { algorithm, extractable, usages: [...usages] })
  secrets.set(key, secret)
  return key
}

function authenticate(usage, algorithm, key, data) {
  requireHmac(algorithm)
  if (!secrets.has(key)) throw new TypeError('the key is not a CryptoKey')
  if (!key.usages.includes(usage)) throw new DOMException(`Unable to use this key to ${usage}`, 'InvalidAccessError')
  return hmac(hashOf(key.algorithm.hash), secrets.get(key), asBytes(data))
}

export const subtle = {
  digest: async (algorithm, data) => hashOf(algorithm)(asBytes(data)).buffer,
  sign: async (algorithm, key, data) => authenticate('sign', algorithm, key, data).buffer,

  async verify(algorithm, key, signature, data) {
    return constantTimeEqual(authenticate('verify', algorithm, key, data), asBytes(signature))
  },

  async generateKey(algorithm, extractable, usages) {
    requireHmac(algorithm)
    const bits = algorithm.length ?? hashOf(algorithm.hash).blockLen * 8
    return createKey(getRandomBytes(BigInt(bits >>> 3)), algorithm, extractable, usages)
  },

  async importKey(format, data, algorithm, extractable, usages) {
    requireHmac(algorithm)
    if (format !== 'raw' && format !== 'jwk') throw notSupported(`the key format ${format}`)
    const secret = format === 'raw' ? asBytes(data).slice() : Uint8Array.fromBase64(data.k, { alphabet: 'base64url' })
    return createKey(secret, algorithm, extractable, usages)
  },

  async exportKey(format, key) {
    if (format !== 'raw') throw notSupported(`exporting the key format ${format}`)
    if (!key.extractable) throw new DOMException('key is not extractable', 'InvalidAccessError')
    return secrets.get(key).slice().buffer
  },
}

for (const method of ['decrypt', 'deriveBits', 'deriveKey', 'encrypt', 'unwrapKey', 'wrapKey']) {
  subtle[method] = () => Promise.reject(notSupported(method))
}
