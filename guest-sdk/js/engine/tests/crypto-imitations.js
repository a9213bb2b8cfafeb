import assert from 'node:assert/strict'
import crypto from 'node:crypto'

const ED448 = `
  MEcCAQAwBQYDK2VxBDsEOcaWfxP+n3QkXySIOA/prtYyXleVh/KeMP4gkVz8nsDZ1OJZc1r2h4Pu5zrkzz1/7x2q8S8tj78C8A==`

const ed448 = () => crypto.createPrivateKey({ key: Buffer.from(ED448, 'base64'), format: 'der', type: 'pkcs8' })
const cipher = (name) => crypto.createCipheriv(name, Buffer.alloc(16), Buffer.alloc(12), { authTagLength: 16 })

/** These work in Node. */
const UNSUPPORTED = [
  () => crypto.generateKeyPairSync('x25519'),
  () => crypto.generateKeyPairSync('x448'),
  () => crypto.generateKeyPairSync('ed448'),
  () => crypto.generateKeyPairSync('rsa-pss', { modulusLength: 512 }),
  () => crypto.generateKeyPairSync('ec', { namedCurve: 'P-521' }),
  () => crypto.generatePrimeSync(32, { add: 12n, rem: 11n }),
  () => crypto.sign(null, Buffer.alloc(1), ed448()),
  () => crypto.verify(null, Buffer.alloc(1), ed448(), Buffer.alloc(114)),
  () => crypto.getDiffieHellman('modp18'),
  () => cipher('aes-128-ccm'),
  () => cipher('aes-128-ocb'),
]

export function handle() {
  for (const operation of UNSUPPORTED) {
    if (process.title === 'jobq') assert.throws(operation, /is not (supported|available in the sandbox)/, String(operation))
    else operation()
  }

  // The first twelve primes are no witnesses for this product.
  assert.ok(!crypto.checkPrimeSync(1287836182261n * 2575672364521n))

  const [signer, other] = [1, 2].map(() => crypto.generateKeyPairSync('rsa', { modulusLength: 512 }))
  const signed = crypto.privateEncrypt(signer.privateKey, Buffer.from('message'))
  assert.equal(crypto.publicDecrypt(signer.publicKey, signed).toString(), 'message')
  assert.throws(() => crypto.publicDecrypt(other.publicKey, signed))
}
