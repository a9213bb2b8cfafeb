// The body of a request or response.

import { FormDataEncoder } from 'form-data-encoder'
import { Blob, FormData } from '../blob.js'
import { asBytes, concatBytes, isBufferSource } from '../bytes.js'

/** A larger buffer is sent without copying it first, because two copies might not fit into memory. */
const MAX_COPIED = 32 << 20

/** Bytes that can be read once. `length` and `type` are undefined if they aren't known. */
export class Body {
  #stream
  #isUsed = false

  /** @param source a Uint8Array, a function that returns the chunks, or a ReadableStream, which can't be replayed */
  constructor(source, length, type) {
    if (source instanceof ReadableStream) this.#stream = source
    else this.replayable = source
    this.length = length
    this.type = type
  }

  /** Converts what `Request` and `Response` accept as a body. */
  static from(init) {
    if (init instanceof ReadableStream) {
      const body = new Body(init)
      body.checkUsable()
      return body
    }
    if (isBufferSource(init)) {
      const bytes = asBytes(init)
      return new Body(bytes.length > MAX_COPIED ? bytes : bytes.slice(), bytes.length)
    }
    if (init instanceof Blob) return new Body(() => init.stream(), init.size, init.type || undefined)
    if (init instanceof FormData) {
      const form = new FormDataEncoder(init)
      return new Body(() => form.encode(), Number(form.contentLength), form.contentType)
    }
    if (typeof init[Symbol.asyncIterator] === 'function') return new Body(ReadableStream.from(encodeStrings(init)))
    const bytes = new TextEncoder().encode(`${init}`)
    const type = init instanceof URLSearchParams ? 'application/x-www-form-urlencoded' : 'text/plain'
    return new Body(bytes, bytes.length, `${type};charset=UTF-8`)
  }

  get stream() {
    if (this.#stream === undefined) {
      this.#stream = ReadableStream.from(this.#isUsed ? [] : this.chunks())
      if (this.#isUsed) this.#stream.getReader()
    }
    return this.#stream
  }

  get isUsed() {
    // The standard exposes whether a stream has been read only through this property, so it needs the polyfill's field.
    return this.#isUsed || this.#stream?._disturbed === true
  }

  checkUsable() {
    if (this.isUsed || this.#stream?.locked) throw new TypeError('Body is unusable: Body has already been read')
  }

  /** The content as a sync or async iterable. It can be called again if the body is replayable. */
  chunks() {
    if (this.replayable === undefined) return this.#stream
    return typeof this.replayable === 'function' ? this.replayable() : [this.replayable]
  }

  /** Moves the content to a new body, and marks this one as used. */
  take() {
    this.checkUsable()
    this.#isUsed = true
    return new Body(this.replayable ?? this.#stream, this.length, this.type)
  }

  clone() {
    this.checkUsable()
    if (this.replayable !== undefined) return new Body(this.replayable, this.length, this.type)
    const [kept, copy] = this.#stream.tee()
    this.#stream = kept
    return new Body(copy, this.length, this.type)
  }

  async bytes() {
    const chunks = this.take().chunks()
    // If the length is known, the chunks and their concatenation needn't be in memory at the same time.
    const whole = this.length === undefined ? undefined : new Uint8Array(this.length)
    const collected = []
    let offset = 0
    for await (const chunk of chunks) {
      if (!(chunk instanceof Uint8Array)) throw new TypeError('Received non-Uint8Array chunk')
      if (whole === undefined) collected.push(chunk)
      else whole.set(chunk, offset)
      offset += chunk.length
    }
    return whole ?? concatBytes(collected)
  }
}

async function* encodeStrings(chunks) {
  for await (const chunk of chunks) yield typeof chunk === 'string' ? new TextEncoder().encode(chunk) : chunk
}
