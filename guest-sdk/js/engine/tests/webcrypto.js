// The keys and the expected values were made by Node.

import assert from 'node:assert/strict'
import { createPrivateKey, createPublicKey, webcrypto } from 'node:crypto'

const P256 = `
  MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgDYpfW1IJrnnEeL1XPbBGsc1Tz0iNPLBMR8yiMKl3EOShRANCAAQQMNNyQoMY
  849IZoDp38r8D911QEmPBT+32MGRpeqe/lwrN0NyMwceNyHG/W27e4fsaiqhlToIIeNMXog0aNm2`
const ECDSA_SIGNATURE = 'uQwK6zK5nMZENuhpouOH3nYoKQX5KynH0DZ1jxIoJd9IQES0RMbrMdilZBl5URO0BhpwJNvEvt8LoEXeZJMB4A=='
const PEER = 'BH0tXpLM51ZHUdYAL8Vq8cOmGXMJ0CHP8FR5sJt1k25sDQkpEmM0ovLP8ZKinXuawDxQpXd+9vbniOFnolRElqU='
const SHARED_SECRET = 'adDbX++8QT1fxOTtDu64+AVJT0pV6AVE+pjjUIIsxKI='
const RSA = `
  MIICdgIBADANBgkqhkiG9w0BAQEFAASCAmAwggJcAgEAAoGBAMhBbj8jCdVd2OISlb2tilx3qAIRCVaFjkstBIqOlRQF7JX5n3I5WDTQWV6Z
  nErphvVYaPYU6Z+etXnoyZdoUUxdXm5iETKQFbLv4oflxmjHUpFf63KlTx6EJCj7KoikfZo6K/i0sdPDRPQls9R63P4ubT2IjLtc42KuwxjX
  XXZLAgMBAAECgYBF0uKg6xOrrMxJj1dcypy6vxH6nnwWCf1iYvD5atu6HpKufFpHFo2V5Ku0m3TufdyLwWbfns0S1eDLAAsCWuI1U1ZB7uuh
  S0GWJmeokpf06Cy67jZFibaLiwRb3qRdNM8OuDQgWkYhhLxCmYo+zGHE5v81xttI9IWKqMKmTfoiyQJBAOR3N3GkFW0WjHvK3LYWPPWbM8aG
  mm6ZrHI8nkgNWi6wN5YekQD0gtfipKpxVaz/Z+LKTFx002euJL/X9mYRjDUCQQDgY9s0+Jx+aiJox5FCexusl/OB4GTpmPb0KVxaUPmGJP+G
  Xbl1CsPL8I0lJNku2tmyBQErXU+Tn8qvPLPzkkh/AkEA448vRVzXDpIgGYmE70UVMNmG553YooMkdaCVU1UhV1Gj/D2z1oy06s1PkIlUefzn
  f8hZ6NlgXGvjJMa6IQ4nZQJADvj6xoUURCcm1qECY1I9nX2iJPdpJGEtkUs1O12N2NKdLkUQu+uU9wW9FU5pI4Q85HELC+61AZ+28Yx2YXlQ
  VwJAYQy9Y/lbYZ/okRZW/k5RLxkECqMxpXkUkt35VR8JoLjaRKNxMtmzdlhM6hV8ZtRUEDwWXzZJtIF8S0CY0JBoXw==`
const OAEP_CIPHERTEXT = `
  vMi7IerVJ8yZaa1eHWdCRWA/Y19mz+XpxErhLJ5YomnbOomZR/8QphKjEEnwbrOKinKcZP14UyvOj7Bz/OFpt3wNPUmAYIn7ByBhgek1ryjZ
  +f50mYsSqlYPM+NWsL5PHQEer1sLYqqn1RvChjNHxQVcZbimSno+VdFewc5TBt4=`

const { subtle } = webcrypto
const message = Buffer.from('message')
const bytes = (base64) => Buffer.from(base64, 'base64')
const hex = (buffer) => Buffer.from(buffer).toString('hex')

async function ecdsa() {
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
  const keyObject = createPrivateKey({ key: bytes(P256), format: 'der', type: 'pkcs8' })
  const jwk = createPublicKey(keyObject).export({ format: 'jwk' })
  const publicKey = await subtle.importKey('jwk', jwk, algorithm, true, ['verify'])
  const privateKey = await subtle.importKey('pkcs8', bytes(P256), algorithm, false, ['sign'])
  assert.ok(await subtle.verify(algorithm, publicKey, bytes(ECDSA_SIGNATURE), message))
  assert.ok(await subtle.verify(algorithm, publicKey, await subtle.sign(algorithm, privateKey, message), message))
  await assert.rejects(subtle.exportKey('pkcs8', privateKey), /not extractable/)
  await assert.rejects(subtle.sign('HMAC', privateKey, message), { name: 'InvalidAccessError' })
}

async function ecdh() {
  const algorithm = { name: 'ECDH', namedCurve: 'P-256' }
  const peer = await subtle.importKey('raw', bytes(PEER), algorithm, true, [])
  assert.equal(hex(await subtle.exportKey('raw', peer)), hex(bytes(PEER)))
  const own = await subtle.importKey('pkcs8', bytes(P256), algorithm, false, ['deriveKey'])
  const aes = { name: 'AES-GCM', length: 256 }
  const derived = await subtle.deriveKey({ name: 'ECDH', public: peer }, own, aes, true, ['encrypt'])
  assert.equal(hex(await subtle.exportKey('raw', derived)), hex(bytes(SHARED_SECRET)))
  await assert.rejects(subtle.deriveBits({ name: 'ECDH', public: peer }, own, 256), { name: 'InvalidAccessError' })
}

async function rsa() {
  const key = await subtle.importKey('pkcs8', bytes(RSA), { name: 'RSA-OAEP', hash: 'SHA-256' }, true, ['decrypt'])
  const publicExponent = Uint8Array.of(1, 0, 1)
  assert.deepEqual(key.algorithm, { name: 'RSA-OAEP', modulusLength: 1024, publicExponent, hash: { name: 'SHA-256' } })
  assert.equal((await subtle.exportKey('jwk', key)).alg, 'RSA-OAEP-256')
  assert.equal(hex(await subtle.decrypt('RSA-OAEP', key, bytes(OAEP_CIPHERTEXT))), hex(message))
}

/** The first example of RFC 3394. */
async function keyWrap() {
  const raw = (text, name, usage) => subtle.importKey('raw', Buffer.from(text, 'hex'), name, true, [usage])
  const wrapping = await raw('000102030405060708090a0b0c0d0e0f', 'AES-KW', 'wrapKey')
  const key = await raw('00112233445566778899aabbccddeeff', 'AES-GCM', 'encrypt')
  const wrapped = await subtle.wrapKey('raw', key, wrapping, 'AES-KW')
  assert.equal(hex(wrapped), '1fa68b0a8112b447aef34bd8fb5a7b829d3e862371d2cfe5')
}

export async function handle() {
  await ecdsa()
  await ecdh()
  await rsa()
  await keyWrap()
}
