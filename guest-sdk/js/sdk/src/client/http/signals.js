import { isOutcomeUnknown } from './enqueuer.js'
import { JobqError } from '../../errors.js'
import { lockTimeoutParameter } from './api.js'

/** @import { Api } from './api.js' */
/** @import { NewSignal, SentSignal } from '../new-signal.js' */

/**
 * Sends a signal through the daemon. Retries are safe, because the same signal again is a duplicate.
 * @param {Api} api
 * @param {NewSignal} signal
 * @returns {Promise<SentSignal>}
 */
export async function signalOverHttp(api, signal) {
  const request = { body: signal.json, isExpected }
  let mayHaveBeenAdded = false
  return api.retry((timeout) =>
    api.send({ ...request, path: `/v1/signals?${lockTimeoutParameter(timeout)}` }, timeout).catch((error) => {
      mayHaveBeenAdded ||= isOutcomeUnknown(error)
      throw error instanceof JobqError ? Object.assign(error, { mayHaveBeenAdded }) : error
    }),
  )
}

/** @param {any} body */
const isExpected = (body) => typeof body?.id === 'string' && typeof body.duplicate === 'boolean'
