// `net.Socket`, for outgoing TCP connections.

import { Buffer } from 'node:buffer'
import { addAbortSignal, Duplex } from 'node:stream'
import { sockets } from '#native'
import { requireHost } from '../../core/effects.js'
import { nextTick } from '../../core/microtasks.js'
import { setTimeout } from '../../core/timers.js'
import { Connection } from './connection.js'
import { resolveName } from './resolve.js'

/** The open `Connection` of a socket. */
export const CONNECTION = Symbol('connection')

/** The method that is called when a socket has its connection. */
export const ON_CONNECTED = Symbol('onConnected')

/** The method that passes a socket's connection to another socket. */
export const HAND_OVER = Symbol('handOver')

/** Converts the arguments of `connect` to `[options, listener]`. */
export function connectArguments([first, ...rest]) {
  const listener = rest.find((argument) => typeof argument === 'function')
  const extra = rest.find((argument) => typeof argument === 'object')
  if (typeof first === 'object' && first !== null) return [first, listener]
  if (typeof first === 'string' && Number.isNaN(Number(first))) return [{ path: first, ...extra }, listener]
  return [{ port: first, host: typeof rest[0] === 'string' ? rest[0] : undefined, ...extra }, listener]
}

const codedError = (code, message, Type = Error) => Object.assign(new Type(message), { code })

function checkOptions(options) {
  const name = ['blockList', 'fd', 'localAddress', 'localPort', 'onread'].find((key) => options[key])
  if (name !== undefined) throw codedError('ENOTSUP', `the socket option \`${name}\` is not available in the sandbox`)
}

export class Socket extends Duplex {
  connecting = false
  bytesRead = 0
  bytesWritten = 0
  timeout;
  [CONNECTION]
  /** The connection that is being opened. */
  #opening
  /** The reads and writes that wait for the connection. */
  #waiting = []
  /** The TLS socket that has taken the connection over. */
  #successor
  #hasRef = true
  #hadError = false
  #keepAlive
  #timer

  constructor({ allowHalfOpen = false, highWaterMark, signal, ...others } = {}) {
    super({ allowHalfOpen, highWaterMark })
    checkOptions(others)
    if (signal) addAbortSignal(signal, this)
  }

  connect(...args) {
    requireHost('uses the network')
    const [options, listener] = connectArguments(args)
    checkOptions(options)
    if (options.path) throw codedError('ENOTSUP', `${options.path}: a handler can only connect to a host and a port`)
    const port = Number(options.port)
    if (!Number.isInteger(port) || port < 0 || port > 65_535) {
      throw codedError('ERR_SOCKET_BAD_PORT', `Port should be >= 0 and < 65536. Received ${options.port}.`, RangeError)
    }

    if (this.destroyed) this._undestroy()
    if (listener) this.once('connect', listener)
    if (options.keepAlive) this.setKeepAlive(true, options.keepAliveInitialDelay)
    this.connecting = true
    this.#timer?.refresh()
    this.#findAddresses(options).then(
      (addresses) => this.#tryAddresses(addresses, port),
      (error) => this.destroy(error),
    )
    return this
  }

  async #findAddresses({ host, family, lookup }) {
    const name = host || 'localhost'
    if (sockets.ipVersion(name) !== 0) return [name]
    const found = await (lookup ? customLookup(lookup, name) : resolveName(name))
    const wanted = found.filter((entry) => !family || entry.family === family)
    if (wanted.length === 0) throw codedError('ENOTFOUND', `getaddrinfo ENOTFOUND ${name}`)
    this.emit('lookup', null, wanted[0].address, wanted[0].family, name)
    return wanted.map(({ address }) => address)
  }

  #tryAddresses([address, ...others], port) {
    if (this.destroyed) return
    const connection = new Connection(address, port)
    this.#opening = connection
    connection.open((error) => {
      if (error === undefined) this[ON_CONNECTED](connection)
      else if (others.length > 0) this.#tryAddresses(others, port)
      else this.destroy(error)
    })
  }

  [ON_CONNECTED](connection) {
    this[CONNECTION] = connection
    this.#opening = undefined
    this.connecting = false
    this.remoteAddress = connection.address
    this.remotePort = connection.port
    this.remoteFamily = `IPv${sockets.ipVersion(connection.address)}`
    this.localAddress = connection.localAddress
    this.localPort = connection.localPort
    connection.hasRef = this.#hasRef
    if (this.#keepAlive) connection.setKeepAlive(...this.#keepAlive)
    this.#timer?.refresh()

    for (const resume of this.#waiting.splice(0)) resume()
    this.emit('connect')
    this.emit('ready')
    // Reading starts even without a consumer, so that the end of the connection is noticed.
    if (!this.isPaused()) this.read(0)
  }

  /** Returns the connection. From now on this socket only passes calls on to `successor`, and closes with it. */
  [HAND_OVER](successor) {
    const connection = this[CONNECTION]
    connection.stopReading()
    this[CONNECTION] = undefined
    this.#successor = successor
    successor.once('close', () => this.destroy())
    return connection
  }

  _read() {
    if (this.#successor) return
    if (!this[CONNECTION]) return void this.#waiting.push(() => this._read())
    this[CONNECTION].read((error, bytes) => {
      if (error) return this.destroy(error)
      this.#touch()
      if (bytes === null) {
        this.push(null)
        return void this.read(0)
      }
      this.bytesRead += bytes.length
      this.push(Buffer.from(bytes.buffer))
    })
  }

  _write(bytes, encoding, callback) {
    if (this.#successor) return callback(codedError('EPIPE', 'the connection now uses TLS: write to the TLS socket'))
    if (this.connecting) return void this.#waiting.push(() => this._write(bytes, encoding, callback))
    if (!this[CONNECTION]) return callback(codedError('ERR_SOCKET_CLOSED', 'Socket is closed'))
    this.bytesWritten += bytes.length
    this.#touch()
    this[CONNECTION].write(bytes, callback)
  }

  _writev(chunks, callback) {
    this._write(Buffer.concat(chunks.map(({ chunk }) => chunk)), 'buffer', callback)
  }

  _final(callback) {
    if (this.connecting) return void this.#waiting.push(() => this._final(callback))
    this.#successor?.end()
    this[CONNECTION]?.stopSending()
    callback()
  }

  _destroy(error, callback) {
    this.#hadError = Boolean(error)
    this.connecting = false
    this.#waiting = []
    this.#timer?.close()
    this.#opening?.close()
    this[CONNECTION]?.close()
    this[CONNECTION] = undefined
    this.#successor?.destroy()
    nextTick(callback, error)
  }

  #touch() {
    this.#timer?.refresh()
  }

  emit(event, ...args) {
    return event === 'close' ? super.emit(event, this.#hadError) : super.emit(event, ...args)
  }

  get pending() {
    return this[CONNECTION] === undefined && this.#successor === undefined
  }

  get readyState() {
    if (this.connecting) return 'opening'
    if (this.readable) return this.writable ? 'open' : 'readOnly'
    return this.writable ? 'writeOnly' : 'closed'
  }

  get bufferSize() {
    return this.writableLength
  }

  address() {
    return this.pending ? {} : { address: this.localAddress, family: this.remoteFamily, port: this.localPort }
  }

  setTimeout(milliseconds, listener) {
    this.timeout = milliseconds
    this.#timer?.close()
    this.#timer = undefined
    if (milliseconds > 0 && !this.destroyed) {
      this.#timer = setTimeout(() => this.#successor ?? this.emit('timeout'), milliseconds).unref()
      if (listener) this.once('timeout', listener)
    } else if (listener) {
      this.off('timeout', listener)
    }
    return this
  }

  /** The host always sends without delay. */
  setNoDelay() {
    return this
  }

  setKeepAlive(isEnabled = false, idleMs = 0) {
    this.#keepAlive = [Boolean(isEnabled), Number(idleMs) || 0]
    this[CONNECTION]?.setKeepAlive(...this.#keepAlive)
    return this
  }

  ref() {
    return this.#setRef(true)
  }

  /** Says that nothing is waiting for data from this socket. */
  unref() {
    return this.#setRef(false)
  }

  #setRef(hasRef) {
    this.#hasRef = hasRef
    this.#successor?.#setRef(hasRef)
    if (this[CONNECTION]) this[CONNECTION].hasRef = hasRef
    return this
  }

  destroySoon() {
    if (this.writable) this.end()
    if (this.writableFinished) this.destroy()
    else this.once('finish', () => this.destroy())
  }
}

function customLookup(lookup, name) {
  return new Promise((resolve, reject) => {
    lookup(name, { all: true }, (error, address, family) => {
      if (error) reject(error)
      else resolve(Array.isArray(address) ? address : [{ address, family }])
    })
  })
}
