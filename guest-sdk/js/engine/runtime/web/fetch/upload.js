// Writes a request body to wasi:http.

import { http, io } from '#native'
import { Watcher } from '../../core/io.js'

/** A request body on its way. It only pulls from its source as fast as the connection accepts it. */
export class Upload {
  #stream
  #watcher
  #wake

  constructor(stream) {
    this.#stream = stream
  }

  /** Sends the chunks. Rejects if the source fails. If the connection does, the response tells why. */
  async send(chunks) {
    try {
      for await (const chunk of chunks) {
        await this.#write(typeof chunk === 'string' ? new TextEncoder().encode(chunk) : chunk)
        if (this.#stream === undefined) return
      }
      if (this.#stream !== undefined) http.finishBody(this.#stream)
    } finally {
      this.cancel()
    }
  }

  /** Drops the handles. Unless the body is complete, the server sees it end early. */
  cancel() {
    this.#watcher?.cancel()
    io.close(this.#stream)
    this.#stream = undefined
    this.#wake?.()
  }

  async #write(chunk) {
    if (!(chunk instanceof Uint8Array)) throw new TypeError('a chunk of a request body must be a Uint8Array')
    for (let offset = 0; offset < chunk.length && this.#stream !== undefined;) {
      const written = this.#tryWrite(chunk.subarray(offset))
      offset += written
      if (written === 0 && this.#stream !== undefined) await this.#writable()
    }
  }

  #tryWrite(bytes) {
    try {
      return io.write(this.#stream, bytes)
    } catch (error) {
      if (error.payload === undefined) throw error
      this.cancel()
      return 0
    }
  }

  #writable() {
    return new Promise((resolve) => {
      this.#wake = resolve
      this.#watcher = new Watcher(this.#stream, resolve)
    })
  }
}
