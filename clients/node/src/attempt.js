import { inspect } from 'node:util'

import { Fatal, Retry, Snooze } from './outcomes.js'
import { isTransient } from './client.js'
import { ApiError } from './errors.js'
import { RunningJob } from './running-job.js'

/** @import { Client } from './client.js' */
/**
 * How an attempt has ended: a request.
 * @typedef {{ action: 'complete', body: { result: unknown, enqueue: object[] } }
 *   | { action: 'snooze', body: { for_ms: number } }
 *   | { action: 'fail', body: { error: string, retry: boolean, retry_in_ms: number | null } }} Report
 */

/** The most characters of an error. */
const MAX_ERROR_LEN = 4000

/** A job that was claimed, with its lease. */
export class Attempt {
  #client
  /** @type {Promise<void>} */
  #sent = Promise.resolve()

  /**
   * @param {Client} client
   * @param {any} raw
   */
  constructor(client, raw) {
    this.#client = client
    this.job = new RunningJob(raw, (action, body) => this.send(action, body, { repeat: true }))
    /** @type {string} */
    this.lease = raw.lease
    /** In milliseconds. @type {number} */
    this.renewWithin = raw.lease_ms / 3
    this.deadline = performance.now() + raw.timeout_ms
  }

  /**
   * Runs the handler.
   * @param {((job: RunningJob) => unknown) | undefined} handler
   * @returns {Promise<Report>}
   */
  async run(handler) {
    if (!handler) return failed(`this worker has no handler for ${this.job.type}`, { retry: true })
    try {
      const result = (await handler(this.job)) ?? null
      return { action: 'complete', body: { result, enqueue: this.job.followUps } }
    } catch (error) {
      if (error instanceof Snooze) return { action: 'snooze', body: { for_ms: error.delay } }
      return failure(error)
    }
  }

  /**
   * Sends what the handler has logged since the last time, one request after the other. If the daemon can't be reached,
   * it is kept.
   */
  sendUpdates() {
    const sent = this.#sent.catch(() => {}).then(() => this.#sendUpdates())
    this.#sent = sent
    return sent
  }

  async #sendUpdates() {
    for (let updates = this.job.takeUpdates(); !updates.isEmpty; updates = this.job.takeUpdates()) {
      try {
        if (updates.lines.length > 0) await this.send('log', { lines: updates.lines })
        updates.lines = []
        if (updates.progress) await this.send('progress', updates.progress)
      } catch (error) {
        if (isTransient(error)) this.job.putBack(updates)
        // What is refused is dropped. If the lease is lost, the next renewal says why.
        if (!(error instanceof ApiError) || isTransient(error)) throw error
      }
    }
  }

  /**
   * A request about this attempt.
   * @param {string} action
   * @param {object} body
   * @param {{ repeat: boolean }} [options]
   */
  send(action, body, { repeat } = { repeat: false }) {
    return this.#client.request('POST', `/v1/work/${action}`, { body: { lease: this.lease, ...body }, repeat })
  }
}

/**
 * @param {unknown} error
 * @returns {Report}
 */
function failure(error) {
  const isOutcome = error instanceof Retry || error instanceof Fatal
  const details = isOutcome ? error.cause : error
  const parts = [isOutcome && error.message, details !== undefined && inspect(details)].filter(Boolean)
  return failed(parts.join('\n') || 'the handler asked for a retry', {
    retry: !(error instanceof Fatal),
    after: error instanceof Retry ? error.after : null,
  })
}

/**
 * @param {string} error
 * @param {{ retry: boolean, after?: number | null }} options
 * @returns {Report}
 */
export function failed(error, { retry, after = null }) {
  return { action: 'fail', body: { error: error.slice(0, MAX_ERROR_LEN).toWellFormed(), retry, retry_in_ms: after } }
}
