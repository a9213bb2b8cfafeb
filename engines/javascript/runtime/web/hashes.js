// The hash functions of `crypto.subtle` and `node:crypto`.

import { md5, sha1 } from '@noble/hashes/legacy.js'
import { sha224, sha256, sha384, sha512 } from '@noble/hashes/sha2.js'

export { hmac } from '@noble/hashes/hmac.js'

export const HASHES = new Map(Object.entries({ md5, sha1, sha224, sha256, sha384, sha512 }))

/** Compares byte arrays in a time that depends only on their length. */
export function constantTimeEqual(left, right) {
  return left.length === right.length && left.reduce((difference, byte, i) => difference | (byte ^ right[i]), 0) === 0
}
