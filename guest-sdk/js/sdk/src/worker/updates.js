import { isRetryable } from './reporter.js'

/** @import { Level } from '../handler/types.js' */

/** The most lines that are buffered while the daemon can't be reached. Older ones are dropped. */
const MAX_LINES = 10_000

/** The most characters of log lines in one request. */
export const MAX_SENT_CHARS = 100_000

/** The log lines and the progress of an attempt that haven't been sent yet. */
export class Updates {
  #send
  /** @type {{ level: Level, message: string }[]} */
  #lines = []
  /** @type {{ percent: number, message: string } | null} */
  #progress = null
  /** @type {Promise<void> | null} */
  #flushing = null

  /** @param {(action: string, fields: object) => Promise<void>} send */
  constructor(send) {
    this.#send = send
  }

  /**
   * @param {Level} level
   * @param {string} message
   */
  log(level, message) {
    this.#lines.push({ level, message: message.slice(0, MAX_SENT_CHARS).toWellFormed() })
    if (this.#lines.length > MAX_LINES) this.#lines.shift()
  }

  /**
   * @param {number} percent
   * @param {string} message
   */
  progress(percent, message) {
    this.#progress = { percent, message }
  }

  /** Sends everything, in order. Rejects if the daemon can't be reached, and keeps the rest for the next call. */
  async flush() {
    while (this.#flushing || this.#lines.length > 0 || this.#progress) {
      await (this.#flushing ??= this.#sendNext().finally(() => (this.#flushing = null)))
    }
  }

  async #sendNext() {
    let characters = 0
    const end = this.#lines.findIndex(({ message }) => (characters += message.length) > MAX_SENT_CHARS)
    let lines = this.#lines.splice(0, end === -1 ? this.#lines.length : end)
    const progress = this.#progress
    this.#progress = null
    try {
      if (lines.length > 0) await this.#send('log', { lines })
      lines = []
      if (progress) await this.#send('progress', progress)
    } catch (error) {
      // What the daemon refuses is dropped. If the lease is lost, the next renewal says why.
      if (!isRetryable(error)) return
      this.#lines = [...lines, ...this.#lines].slice(-MAX_LINES)
      this.#progress ??= progress
      throw error
    }
  }
}
