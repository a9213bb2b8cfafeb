// Chooses the proxy for a daemon's URL.

const THIS_MACHINE = /^((.+\.)?localhost\.?|127(\.\d+){3}|\[::1\])$/

/**
 * Returns the proxy in `HTTPS_PROXY`, if the daemon uses TLS and is on another machine. undici applies `NO_PROXY`.
 * Plain HTTP never uses a proxy, which could read the token.
 * @param {string} origin
 * @returns {string | undefined}
 */
export function proxyFor(origin) {
  const { protocol, hostname } = new URL(origin)
  const value = process.env.https_proxy || process.env.HTTPS_PROXY
  if (!value || protocol !== 'https:' || THIS_MACHINE.test(hostname)) return undefined

  const proxy = value.includes('://') ? value : `http://${value}`
  // The message doesn't quote the value, which may contain a password.
  if (!/^https?:\/\//i.test(proxy) || !URL.canParse(proxy)) {
    throw new TypeError('HTTPS_PROXY is invalid: expected a URL such as http://proxy.example.com:3128')
  }
  return proxy
}
