// The expected values were made by Node.

import assert from 'node:assert/strict'
import { createCipheriv, createDecipheriv, createHash, scryptSync } from 'node:crypto'

const TEXT = '€'.repeat(11)

const CASES = {
  'aes-256-cbc': ['GS46wIFZL+zV4nNYvl5ZopfCoiuYL8RVqtA8nXnvUBeKJo75GxbilduY0ExT3EEx'],
  'aes-256-ctr': ['gCy+EaYTCIp5FPcZ8YDHXScBMtYz2wvBqariKnYKUPSt'],
  'aes-256-gcm': ['krQ7qF1tzZZyzvCwR9h/yHQVe6ojbRDK5zepNQUJmNFL', 'Vhmdv7TFo6DqZdzA/I10+g=='],
}

export function handle() {
  const key = Buffer.alloc(32, 1)
  const iv = Buffer.alloc(16, 2)
  for (const [name, [ciphertext, tag]] of Object.entries(CASES)) {
    const cipher = createCipheriv(name, key, iv)
    assert.equal(cipher.update(TEXT, 'utf8', 'base64') + cipher.final('base64'), ciphertext)
    const decipher = createDecipheriv(name, key, iv)
    if (tag) decipher.setAuthTag(Buffer.from(tag, 'base64'))
    assert.equal(decipher.update(ciphertext, 'base64', 'utf8') + decipher.final('utf8'), TEXT)
  }

  const md5 = (...input) => createHash('md5').update(...input).digest('hex')
  for (const encoding of ['base64url', 'utf16le', 'ascii', 'HEX']) {
    assert.equal(md5('abé_', encoding), md5(Buffer.from('abé_', encoding)), encoding)
  }
  assert.equal(scryptSync('password', 'salt', 96, { N: 16 }).toString('hex', 88), '168c27b25c67a70e')
}
