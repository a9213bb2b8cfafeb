// Writes a request body to wasi:http.

import { OutgoingBody } from 'wasi:http/types@0.2.12'
import { Watcher } from '../../runtime/io.js'

/** A request body on its way. It only pulls from its source as fast as the connection accepts it. */
export class Upload {
  #body
  #stream
  #watcher
  #wake

  constructor(outgoingBody) {
    this.#body = outgoingBody
    this.#stream = outgoingBody.write()
  }

  /** Sends the chunks. Rejects if the source fails. If the connection does, the response tells why. */
  async send(chunks) {
    try {
      for await (const chunk of chunks) {
        await this.#write(typeof chunk === 'string' ? new TextEncoder().encode(chunk) : chunk)
        if (this.#stream === undefined) return
      }
      this.#finish()
    } finally {
      this.cancel()
    }
  }

  /** Drops the handles. Unless the body is complete, the server sees it end early. */
  cancel() {
    this.#watcher?.cancel()
    this.#stream?.[Symbol.dispose]()
    this.#body?.[Symbol.dispose]()
    this.#stream = this.#body = undefined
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
      const part = bytes.subarray(0, Number(this.#stream.checkWrite()))
      if (part.length > 0) this.#stream.write(part)
      return part.length
    } catch (error) {
      if (error.payload === undefined) throw error
      error.payload.val?.[Symbol.dispose]()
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

  #finish() {
    const body = this.#body
    this.#body = undefined
    this.cancel()
    if (body !== undefined) OutgoingBody.finish(body, null)
  }
}
