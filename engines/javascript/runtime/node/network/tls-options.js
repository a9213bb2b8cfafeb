// The TLS options that the host can't honour. Ignoring one would make a connection weaker than the code says.

const UNSUPPORTED = {
  cert: 'client certificates',
  key: 'client certificates',
  pfx: 'client certificates',
  crl: 'revocation lists',
  pskCallback: 'pre-shared keys',
}

/** Throws if `options` has one of them, or one of the names in `others`. */
export function checkTlsOptions(options, others = {}) {
  for (const [name, feature] of Object.entries({ ...UNSUPPORTED, ...others })) {
    if (!options[name]) continue
    const error = new Error(`TLS with ${feature} is not available in the sandbox: remove the option \`${name}\``)
    throw Object.assign(error, { code: 'ERR_FEATURE_UNAVAILABLE_ON_PLATFORM' })
  }
}
