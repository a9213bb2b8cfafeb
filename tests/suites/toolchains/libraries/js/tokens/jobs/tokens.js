// JSON Web Tokens with RSA and ECDSA. The server signs and verifies with PyJWT, so a handler that only agrees with
// itself fails.

import * as jose from 'jose'
import jwt from 'jsonwebtoken'

const CLAIMS = { sub: 'zoë', aud: 'shop' }

const json = async (...args) => (await fetch(...args)).json()
const verifyOnServer = (apis, alg, token) => json(`${apis}/tokens/${alg}`, { method: 'POST', body: token })

/** Replaces a token's claims, and keeps its signature. */
const forge = (token) => token.replace(/\..*\./, `.${Buffer.from('{"sub":"admin"}').toString('base64url')}.`)

async function withJose(apis, alg) {
  const { private_key, token } = await json(`${apis}/tokens/${alg}`)
  const signed = await new jose.SignJWT(CLAIMS)
    .setProtectedHeader({ alg })
    .sign(await jose.importPKCS8(private_key, alg))
  const published = jose.createRemoteJWKSet(new URL(`${apis}/jwks.json`))
  const generated = await jose.generateKeyPair(alg)
  const own = await new jose.SignJWT(CLAIMS).setProtectedHeader({ alg }).sign(generated.privateKey)
  const exported = await jose.importJWK(await jose.exportJWK(generated.publicKey), alg)
  return {
    signed: await verifyOnServer(apis, alg, signed),
    verified: (await jose.jwtVerify(token, published, { audience: 'shop' })).payload,
    forged: await jose.jwtVerify(forge(token), published).catch(({ code }) => code),
    generated: (await jose.jwtVerify(own, exported)).payload,
  }
}

async function withJsonwebtoken(apis, algorithm) {
  const { private_key, public_key, token } = await json(`${apis}/tokens/${algorithm}`)
  const sign = (options) => jwt.sign(CLAIMS, private_key, { algorithm, noTimestamp: true, ...options })
  const verify = async (token) => jwt.verify(token, public_key, { algorithms: [algorithm] })
  return {
    signed: await verifyOnServer(apis, algorithm, sign()),
    verified: await verify(token),
    forged: await verify(forge(token)).catch(({ message }) => message),
    expired: await verify(sign({ expiresIn: -1 })).catch(({ message }) => message),
  }
}

const checks = {
  jose_rs256: (apis) => withJose(apis, 'RS256'),
  jose_es256: (apis) => withJose(apis, 'ES256'),
  jsonwebtoken_rs256: (apis) => withJsonwebtoken(apis, 'RS256'),
  jsonwebtoken_es256: (apis) => withJsonwebtoken(apis, 'ES256'),
}

export const handle = ({ check, servers }) => checks[check](servers.apis)
