// The TLS options that the host can't honour. Ignoring one would make a connection weaker than the code says.

const UNSUPPORTED = {
  cert: 'client certificates',
  key: 'client certificates',
  pfx: 'client certificates',
  // The host doesn't reveal the certificate, so a function can't examine it.
  checkServerIdentity: 'custom checks of the certificate',
  crl: 'revocation lists',
  pskCallback: 'pre-shared keys',
}

/** Throws if `options` has one of them, or one of the names in `others`. */
export function checkTlsOptions(options, others = {}) {
  for (const [name, feature] of Object.entries({ ...UNSUPPORTED, ...others })) {
    if (!options[name] || options[name] === checkServerIdentity) continue
    const error = new Error(`TLS with ${feature} is not available in the sandbox: remove the option \`${name}\``)
    throw Object.assign(error, { code: 'ERR_FEATURE_UNAVAILABLE_ON_PLATFORM' })
  }
}

/** Stands for the default check, which the host makes. */
export function checkServerIdentity() {
  throw new Error('tls.checkServerIdentity is not available in the sandbox: jobq checks the name itself')
}
