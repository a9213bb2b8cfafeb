// `node:tls`, for clients. The host does the handshake, and always verifies the certificate against the granted host.

import { Buffer } from 'node:buffer'
import { nextTick } from '../../core/microtasks.js'
import { isIP } from './net.js'
import { connectArguments, HAND_OVER, ON_CONNECTED, Socket } from './socket.js'
import { checkServerIdentity, checkTlsOptions } from './tls-options.js'

/** Node's code for each case of the host's `tls-error`. */
const CODES = { invalid: 'ERR_TLS_INVALID_STATE', certificate: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE', handshake: 'EPROTO' }

const ALWAYS_VERIFIED = 'jobq verifies certificates even with `rejectUnauthorized: false`; pass the issuer as `ca`'

export class TLSSocket extends Socket {
  encrypted = true
  authorized = false
  alpnProtocol = false
  #options

  /** Without `socket`, call `connect`. */
  constructor(socket, options = {}) {
    super(options)
    this.#options = { ...options.secureContext?.options, ...options }
    checkTlsOptions(this.#options)
    this.servername = options.servername
    if (socket) this.#upgrade(socket)
  }

  #upgrade(socket) {
    if (!(socket instanceof Socket)) {
      throw new TypeError('TLS over a stream other than a socket from `node:net` is not available in the sandbox')
    }
    this.connecting = true
    const fail = (error) => this.destroy(error)
    const takeOver = () => {
      if (this.destroyed) return void socket.destroy()
      if (socket.destroyed) return fail(tlsError('handshake', 'the connection closed before the handshake'))
      if (socket.pending) return void socket.once('connect', takeOver)
      // An empty write calls back after the earlier ones.
      if (socket.writableLength > 0) return void socket.write(Buffer.alloc(0), () => nextTick(takeOver))
      if (socket.readableLength > 0) return fail(tlsError('invalid', 'the server sent data before the handshake'))
      this[ON_CONNECTED](socket[HAND_OVER](this))
    }
    socket.on('error', fail)
    this.once('close', () => socket.destroy())
    nextTick(takeOver)
  }

  [ON_CONNECTED](connection) {
    const { ca, host, servername, rejectUnauthorized } = this.#options
    const name = servername || (isIP(host) === 0 ? host : undefined)
    try {
      connection.startTls(name || undefined, ca ? [ca].flat().map(toText).join('\n') : undefined)
    } catch (error) {
      connection.close()
      const { tag, val } = error.payload ?? {}
      if (tag === undefined) return void this.destroy(error)
      const wasWaived = tag === 'certificate' && rejectUnauthorized === false
      return void this.destroy(tlsError(tag, wasWaived ? `${val}. ${ALWAYS_VERIFIED}` : val))
    }
    this.authorized = true
    super[ON_CONNECTED](connection)
    this.emit('secure')
    this.emit('secureConnect')
  }
}

const tlsError = (kind, reason) => Object.assign(new Error(`TLS failed: ${reason}`), { code: CODES[kind] })

const toText = (pem) => (typeof pem === 'string' ? pem : Buffer.from(pem).toString())

export function connect(...args) {
  const [options, listener] = connectArguments(args)
  const socket = new TLSSocket(options.socket, options)
  if (listener) socket.once('secureConnect', listener)
  if (options.timeout) socket.setTimeout(options.timeout)
  return options.socket ? socket : socket.connect(options)
}

export function createSecureContext(options = {}) {
  checkTlsOptions(options)
  return { options }
}

export { checkServerIdentity }

export default { checkServerIdentity, connect, createSecureContext, TLSSocket }
