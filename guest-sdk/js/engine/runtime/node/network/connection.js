// One TCP connection over wasi:sockets. A `net.Socket` owns it, until a `tls.TLSSocket` takes it over.

import { io, sockets } from '#native'
import { currentContext, enterContext, runInContext } from '../../core/async-context.js'
import { events, Watcher } from '../../core/io.js'
import { throwIfFailed } from '../../core/microtasks.js'
import { attemptOf, currentOwner, ownerOf, runningAttempt, withAttempt } from '../../core/owner.js'
import { socketError } from './errors.js'

const CHUNK = 64 << 10

const NOTHING = new Uint8Array()

const currentAttempts = () => ({ writer: attemptOf(currentContext()), running: runningAttempt() })

export class Connection {
  /** Whether anything may be waiting for data from the peer. The attempt always waits for connecting and for writes. */
  hasRef = true
  localAddress
  localPort
  #socket
  #input
  #output
  #reading
  #writing
  /** The context of the code that last used the connection. Writes from the connection's callbacks count as its own. */
  #user = currentContext()
  /** The attempt whose code has written last, and the one that was running then. */
  #lastWrite = currentAttempts()
  #isAnswered = true
  #eventsBeforeWrite = 0

  constructor(address, port) {
    this.address = address
    this.port = port
  }

  /** Calls back with an error, or with nothing once connected. */
  open(callback) {
    // After an error the caller tries the next address, which has to get the same user.
    const context = currentContext()
    const attempt = (step) => {
      try {
        step()
        return true
      } catch (error) {
        this.close()
        const explained = Object.assign(this.#explain(error, 'connect'), { address: this.address, port: this.port })
        runInContext(context, () => callback(explained))
        return false
      }
    }
    const finish = () => {
      events.count++
      ;[this.#input, this.#output, this.localAddress, this.localPort] = sockets.finishConnect(this.#socket)
    }
    if (attempt(() => (this.#socket = sockets.startConnect(this.address, this.port)))) {
      this.#writing = new Watcher(this.#socket, () => attempt(finish) && callback())
    }
  }

  /** Calls back with an error, or with the next bytes, which are null at the end. It replaces a pending read. */
  read(callback) {
    this.stopReading()
    const onReady = () => {
      enterContext(withAttempt(currentContext(), this.#receiver()))
      let bytes
      try {
        bytes = io.read(this.#input, CHUNK)
      } catch (error) {
        return error.payload?.tag === 'closed' ? callback(undefined, null) : callback(this.#explain(error, 'read'))
      }
      if (bytes.length === 0) return this.read(callback)
      events.count++
      this.#isAnswered = true
      callback(undefined, bytes)
    }
    this.#reading = new Watcher(this.#input, onReady, () => this.hasRef)
    this.#reading.isTransfer = false
    this.#reading.isHandlerWaiting = () => ownerOf(this.#user) === 'handler' && !this.#isAnswered
    this.#reading.awaitsReplySince = (count) => this.hasRef && !this.#isAnswered && this.#eventsBeforeWrite > count
  }

  /** What arrives belongs to the running attempt, unless it answers what left-over code has just written. */
  #receiver() {
    const { writer, running } = this.#lastWrite
    return running === runningAttempt() ? writer : runningAttempt()
  }

  stopReading() {
    this.#reading?.cancel()
  }

  /** Calls back with an error, or with nothing once the host has passed all bytes to the operating system. */
  write(bytes, callback) {
    throwIfFailed()
    if (currentOwner() !== undefined) this.#user = currentContext()
    this.#lastWrite = currentAttempts()
    this.#isAnswered = false
    this.#eventsBeforeWrite = events.count
    let rest = bytes
    try {
      for (let written = -1; written !== 0 && rest.length > 0; rest = rest.subarray(written)) {
        written = io.write(this.#output, rest)
      }
    } catch (error) {
      return callback(this.#explain(error, 'write'))
    }
    this.#writing = new Watcher(this.#output, () => (rest.length > 0 ? this.write(rest, callback) : this.#sent(callback)))
  }

  #sent(callback) {
    try {
      // Writing nothing reports the failure of the previous write.
      io.write(this.#output, NOTHING)
    } catch (error) {
      return callback(this.#explain(error, 'write'))
    }
    callback()
  }

  stopSending() {
    try {
      sockets.stopSending(this.#socket)
    } catch (error) {
      // As in Node, it doesn't matter if the peer has already closed the connection.
      if (error.payload === undefined) throw error
    }
  }

  setKeepAlive(isEnabled, idleMs) {
    sockets.setKeepAlive(this.#socket, isEnabled, idleMs)
  }

  /** Blocks until the handshake has ended. Throws the host's `tls-error`. */
  startTls(serverName, trustedRoots) {
    sockets.startTls(this.#socket, serverName, trustedRoots)
  }

  close() {
    this.#reading?.cancel()
    this.#writing?.cancel()
    io.close(this.#input)
    io.close(this.#output)
    io.close(this.#socket)
  }

  #explain(error, syscall) {
    return socketError(error, syscall, `${this.address}:${this.port}`)
  }
}
