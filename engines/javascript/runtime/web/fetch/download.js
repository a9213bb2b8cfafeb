// Reads a response body from wasi:http.

import { httpErrorCode } from 'wasi:http/types@0.2.12'
import { Watcher } from '../../runtime/io.js'
import { isCongested } from './connection-slots.js'

/**
 * The bytes that are read ahead of the consumer, so that a small response frees its connection even if it is ignored.
 */
const READ_AHEAD = 256 << 10

const CHUNK = 256n << 10n

/** A response body, offered as `readable`. */
export class Download {
  #body
  #stream
  #watcher
  #controller
  #buffered = []
  #bufferedBytes = 0
  #isWanted = false
  #isComplete = false
  #onEnd

  /** @param onEnd called once the handles are no longer needed, with the `error-code` if reading failed */
  constructor(incomingBody, onEnd) {
    this.#body = incomingBody
    this.#stream = incomingBody.stream()
    this.#onEnd = onEnd
    const source = {
      start: (controller) => void (this.#controller = controller),
      pull: () => {
        this.#isWanted = true
        this.#deliver()
        this.resume()
      },
      cancel: () => onEnd(),
    }
    this.readable = new ReadableStream(source, { highWaterMark: 0 })
  }

  /** Reads more, if there is room for it or the connection is needed. */
  resume() {
    if (this.#stream === undefined || this.#watcher !== undefined) return
    if (this.#bufferedBytes >= READ_AHEAD && !isCongested()) return
    // As in Node, the attempt doesn't wait for a body that nobody reads.
    this.#watcher = new Watcher(
      this.#stream,
      () => this.#read(),
      () => this.#isWanted || isCongested(),
    )
  }

  /** Fails the stream. */
  fail(error) {
    this.#buffered = []
    this.#controller.error(error)
  }

  /** Drops the handles. */
  close() {
    this.#watcher?.cancel()
    this.#stream?.[Symbol.dispose]()
    this.#body?.[Symbol.dispose]()
    this.#stream = this.#body = undefined
  }

  #read() {
    this.#watcher = undefined
    try {
      const chunk = this.#stream.read(CHUNK)
      if (chunk.length > 0) this.#buffered.push(chunk)
      this.#bufferedBytes += chunk.length
    } catch (error) {
      if (error.payload === undefined) throw error
      if (error.payload.tag !== 'closed') return this.#onEnd(takeErrorCode(error.payload.val))
      this.#isComplete = true
      this.#onEnd()
    }
    this.#deliver()
    this.resume()
  }

  #deliver() {
    if (!this.#isWanted) return
    if (this.#buffered.length > 0) {
      const chunk = this.#buffered.shift()
      this.#bufferedBytes -= chunk.length
      this.#isWanted = false
      this.#controller.enqueue(chunk)
    } else if (this.#isComplete) {
      this.#isWanted = false
      this.#controller.close()
    }
  }
}

function takeErrorCode(ioError) {
  const code = httpErrorCode(ioError) ?? { tag: 'connection-terminated' }
  ioError[Symbol.dispose]()
  return code
}
