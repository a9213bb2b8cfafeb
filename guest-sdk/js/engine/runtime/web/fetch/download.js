// Reads a response body from wasi:http.

import { io } from '#native'
import { Watcher } from '../../core/io.js'
import { isCongested } from './connection-slots.js'

/**
 * The bytes that are read ahead of the consumer, so that a small response frees its connection even if it is ignored.
 */
const READ_AHEAD = 256 << 10

const CHUNK = 256 << 10

/** A response body, offered as `readable`. */
export class Download {
  #stream
  #watcher
  #controller
  #buffered = []
  #bufferedBytes = 0
  #isWanted = false
  #isComplete = false
  #onEnd

  /** @param onEnd called once the handles are no longer needed, with the `error-code` if reading failed */
  constructor(stream, onEnd) {
    this.#stream = stream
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
    io.close(this.#stream)
    this.#stream = undefined
  }

  #read() {
    this.#watcher = undefined
    try {
      const chunk = io.read(this.#stream, CHUNK)
      if (chunk.length > 0) this.#buffered.push(chunk)
      this.#bufferedBytes += chunk.length
    } catch (error) {
      if (error.payload === undefined) throw error
      if (error.payload.tag !== 'closed') return this.#onEnd(error.payload)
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
