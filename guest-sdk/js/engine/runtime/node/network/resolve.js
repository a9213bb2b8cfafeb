// Name lookups. The host resolves only the names that `tcp` grants.

import { io, sockets } from '#native'
import { requireHost } from '../../core/effects.js'
import { Watcher } from '../../core/io.js'
import { socketError } from './errors.js'

/** Resolves to the addresses of a name, each as `{ address, family }`. */
export async function resolveName(hostname) {
  requireHost('uses the network')
  let lookup
  try {
    lookup = sockets.startLookup(hostname)
    await new Promise((resolve) => new Watcher(lookup, resolve))
    return sockets.finishLookup(lookup).map((address) => ({ address, family: sockets.ipVersion(address) }))
  } catch (error) {
    throw Object.assign(socketError(error, 'getaddrinfo', hostname), { hostname })
  } finally {
    io.close(lookup)
  }
}
