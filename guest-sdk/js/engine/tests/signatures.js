// The keys and signatures were made by Node.

import assert from 'node:assert/strict'
import { constants, createPrivateKey, createPublicKey, createSign, sign, verify } from 'node:crypto'

const KEYS = {
  p256: `
    MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgDYpfW1IJrnnEeL1XPbBGsc1Tz0iNPLBMR8yiMKl3EOShRANCAAQQMNNyQoMY
    849IZoDp38r8D911QEmPBT+32MGRpeqe/lwrN0NyMwceNyHG/W27e4fsaiqhlToIIeNMXog0aNm2`,
  p384: `
    MIG2AgEAMBAGByqGSM49AgEGBSuBBAAiBIGeMIGbAgEBBDCcJnLdPagOMwO4wjFzLItNNN3PP9ylPnMRcDwa8C+9ukTd2viN+gbeOhyeFo5e
    qGKhZANiAAQPsKsto3psGC+tAVgRjei6zM3/inbjsy1gvjb2rzQ7QlkTo7x+7UTmHDCPMWXw5rAP27Ijx8pAcbq10DOMjc+IlvaqJbJtEruW
    nV8W2d4Ljg+G+/bshy694jjUi4Q5atI=`,
  secp256k1: `
    MIGEAgEAMBAGByqGSM49AgEGBSuBBAAKBG0wawIBAQQg9ycEDwOrmMvpgS5Z447EUKg6Wh/49/gdUypeHtgq+/ahRANCAAT9Itshf2nI6CUj
    4x8ZsPrjco06+vpPhYNKhijb0vTXqGfG6lTFs5unBbpBPZZgnEO1UQ/S/8758baaOIKfDASk`,
  ed25519: 'MC4CAQAwBQYDK2VwBCIEICEPeeqmiFMCtmgstvY49RFEPzrnTF/bSZXiH4tdT5zE',
  rsa: `
    MIICdgIBADANBgkqhkiG9w0BAQEFAASCAmAwggJcAgEAAoGBAMhBbj8jCdVd2OISlb2tilx3qAIRCVaFjkstBIqOlRQF7JX5n3I5WDTQWV6Z
    nErphvVYaPYU6Z+etXnoyZdoUUxdXm5iETKQFbLv4oflxmjHUpFf63KlTx6EJCj7KoikfZo6K/i0sdPDRPQls9R63P4ubT2IjLtc42KuwxjX
    XXZLAgMBAAECgYBF0uKg6xOrrMxJj1dcypy6vxH6nnwWCf1iYvD5atu6HpKufFpHFo2V5Ku0m3TufdyLwWbfns0S1eDLAAsCWuI1U1ZB7uuh
    S0GWJmeokpf06Cy67jZFibaLiwRb3qRdNM8OuDQgWkYhhLxCmYo+zGHE5v81xttI9IWKqMKmTfoiyQJBAOR3N3GkFW0WjHvK3LYWPPWbM8aG
    mm6ZrHI8nkgNWi6wN5YekQD0gtfipKpxVaz/Z+LKTFx002euJL/X9mYRjDUCQQDgY9s0+Jx+aiJox5FCexusl/OB4GTpmPb0KVxaUPmGJP+G
    Xbl1CsPL8I0lJNku2tmyBQErXU+Tn8qvPLPzkkh/AkEA448vRVzXDpIgGYmE70UVMNmG553YooMkdaCVU1UhV1Gj/D2z1oy06s1PkIlUefzn
    f8hZ6NlgXGvjJMa6IQ4nZQJADvj6xoUURCcm1qECY1I9nX2iJPdpJGEtkUs1O12N2NKdLkUQu+uU9wW9FU5pI4Q85HELC+61AZ+28Yx2YXlQ
    VwJAYQy9Y/lbYZ/okRZW/k5RLxkECqMxpXkUkt35VR8JoLjaRKNxMtmzdlhM6hV8ZtRUEDwWXzZJtIF8S0CY0JBoXw==`,
}
const ED25519_SPKI = 'MCowBQYDK2VwAyEA04q8K6U5mccbxVFTwxwNkFjIWOarBVf0uDhKtIeK+jc='

const SIGNATURES = {
  p256: `
    MEYCIQCW09RO+x7WWmMbfbR33CxY13UsCftVMrsgYamMuS6SMgIhAJJMcWOdpEdrFO4tss5QSIKoIL1cz7DJSQL8oHAf53n8`,
  p256P1363: 'n0oIqsYdJDPKVKADKqRfZANkagxUAG/pVV3WOu6mwv4RHK7VHtLjKa7a95hbTenBBjK7MMrQeuI+cHQbJpVneQ==',
  p384: `
    MGYCMQCsvQHeiJM/CIB3qW73zoywRwHc6Cbb08bZoUMKjrw50DhzZlwy+1y/bDQzgUFVJS4CMQCAo7NsMwIK0ndrCHky6npKmTySaeMYgkYy
    hCr5cAhO1zYV/nbOqglrQqMedaoBw0Q=`,
  p384P1363: `
    /Ughy8zKFWMEEIpx5y7UJ6v2Zs4u4WKbpfZ/oVL1Rx9lA/wHPYNdFerEHz2mGnO0NoJvShGdMc3HPxsO2TinlReOkU0+MqL8CU0nE/ahyYHK
    UZVi0vPDU99UiGv87MJo`,
  highS: 'qML053ZjLo2CIufzBSgreBEACmcqt1dI5pjrr8BnTjbYCF1AjciCbfoW5Ou3Ze/T9a4UXSZYdFYNCiWHW5jbDg==',
  ed25519: 'IfAf8xnBVI9tmkpwaHyPJ7dCTHNfy7nqrXrE77k5T1T1J5lLYJwoYOOyk9pcRme8VK6tLVpd6vfjSWR+hDROCA==',
  pkcs1: `
    cZLKroR/10O/EfQ1O55Q4YtXl5ekNa/YIXIM2n7eH3G4C1n17fAWsznSo4lT8wTrNVFnmpzlQptYAI/DRMKqrgBHJYMgTodybfDAM7Nw2wjN
    QbVmbftHLbJHtgmW6KSrXGRKHEsrB//nrA82QJ5SSfJ7TwoqoF4Dj8W6O/F7rh4=`,
  pss: `
    GQUGeBRGPPmdHCaHyJvg25/A/v8p/pGwgmRheCg9KQybusRee4nIAMDv0zyxU5za7FKBBRL13BIgA7VZL80kiX4L6mADod/Tkas+Safbqkp3
    ib27wel154qDbfftKfmrucQXcT0XX+U7BvlMIxr+RVQf9iTOO/SLsVeCs7yWG2w=`,
}

const P1363 = { dsaEncoding: 'ieee-p1363' }
const PSS = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: 32 }

const bytes = (base64) => Buffer.from(base64, 'base64')
const privateKey = (name) => createPrivateKey({ key: bytes(KEYS[name]), format: 'der', type: 'pkcs8' })

function check(name, hash, options, known) {
  const message = Buffer.from('message')
  const key = { key: createPublicKey(privateKey(name)), ...options }
  assert.ok(verify(hash, message, key, bytes(known)), name)
  assert.ok(!verify(hash, Buffer.from('another'), key, bytes(known)), name)
  assert.ok(verify(hash, message, key, sign(hash, message, { key: privateKey(name), ...options })), name)
}

function formats() {
  for (const name of ['p256', 'ed25519', 'rsa']) {
    const key = privateKey(name)
    assert.deepEqual(key.export({ format: 'der', type: 'pkcs8' }), bytes(KEYS[name]))
    const pem = key.export({ format: 'pem', type: 'pkcs8' })
    const oneLine = pem.replace(/(?<!-)\n(?!-)/g, '')
    assert.ok(createPrivateKey(`Bag Attributes\n${oneLine}\n\n`).equals(key), name)
    assert.throws(() => key.export({ format: 'pem', type: 'pkcs8', cipher: 'aes-256-cbc' }))

    const encryption = { type: 'pkcs8', cipher: 'aes-256-cbc', passphrase: 'secret' }
    const pbkdf2 = Buffer.from('2a864886f70d01050c', 'hex')
    assert.ok(key.export({ format: 'der', ...encryption }).includes(pbkdf2), name)
    const encrypted = key.export({ format: 'pem', ...encryption })
    assert.ok(createPrivateKey({ key: encrypted, passphrase: 'secret' }).equals(key), name)
  }
  assert.deepEqual(createPublicKey(privateKey('ed25519')).export({ format: 'der', type: 'spki' }), bytes(ED25519_SPKI))
  const sec1 = { format: 'der', type: 'sec1' }
  assert.ok(createPrivateKey({ key: privateKey('p256').export(sec1), ...sec1 }).equals(privateKey('p256')))
}

export function handle() {
  check('p256', 'sha256', {}, SIGNATURES.p256)
  check('p256', 'sha512', P1363, SIGNATURES.p256P1363)
  check('p384', 'sha1', {}, SIGNATURES.p384)
  check('p384', null, P1363, SIGNATURES.p384P1363)
  check('secp256k1', 'sha256', P1363, SIGNATURES.highS)
  check('ed25519', null, {}, SIGNATURES.ed25519)
  check('rsa', 'sha256', {}, SIGNATURES.pkcs1)
  check('rsa', 'sha256', PSS, SIGNATURES.pss)
  formats()

  const reused = Buffer.from('message')
  const signer = createSign('sha256').update(reused)
  reused.fill(0)
  assert.deepEqual(signer.sign(privateKey('rsa')), bytes(SIGNATURES.pkcs1))
}
