// Keeps secrets out of what a worker reports to the daemon, and out of its own log.

import { MAX_SENT_CHARS } from './updates.js'

/** @import { Secrets } from './secrets.js' */
/** @import { Logger } from './worker.js' */

/** The most characters of an error. */
export const MAX_ERROR_LENGTH = 4000

/** The length to which `failureOf` cuts the texts of a step's failure. */
const MAX_FAILURE_LENGTH = 1024

/** The requests with texts for people to read. None has JSON of the handler, which parsing could change. */
const HAVE_TEXTS = ['log', 'progress', 'fail', 'step/fail', 'step/abort']

/**
 * Redacts the texts of any request about an attempt.
 * @param {Secrets} secrets
 * @param {string} action the path below `/v1/work`
 * @param {string} body
 */
export function redactRequest(secrets, action, body) {
  if (secrets.isEmpty || !HAVE_TEXTS.includes(action)) return body
  const request = JSON.parse(body)
  const { error, message, lines = [], failure } = request
  if (error) request.error = secrets.redact(error, MAX_ERROR_LENGTH)
  if (message) request.message = secrets.redact(message)
  for (const line of lines) line.message = secrets.redact(line.message, MAX_SENT_CHARS)
  if (failure) {
    failure.name = secrets.redact(failure.name, MAX_FAILURE_LENGTH)
    failure.message = secrets.redact(failure.message, MAX_FAILURE_LENGTH)
    if (typeof failure.code === 'string' && secrets.redact(failure.code) !== failure.code) delete failure.code
  }
  return JSON.stringify(request)
}

/**
 * Returns a completion's member for its result. A result is never rewritten, so one with a secret is withheld.
 * @param {Secrets} secrets
 * @param {string} result JSON
 */
export function resultMember(secrets, result) {
  const name = secrets.wholeIn(result)
  return name === undefined ? `"result":${result}` : withheldMember(secrets, `it contains the secret ${name}`)
}

/**
 * @param {Secrets} secrets
 * @param {string} reason
 */
export function withheldMember(secrets, reason) {
  const text = secrets.redact(reason.slice(0, MAX_ERROR_LENGTH).toWellFormed(), MAX_ERROR_LENGTH)
  return `"withheld":${JSON.stringify(text)}`
}

/**
 * @param {Secrets} secrets
 * @param {Logger} logger
 * @returns {Logger}
 */
export const redactingLogger = (secrets, logger) => ({
  // A message may end with an error that was cut.
  info: (message) => logger.info(secrets.redact(message, MAX_ERROR_LENGTH)),
  warn: (message) => logger.warn(secrets.redact(message, MAX_ERROR_LENGTH)),
  error: (message) => logger.error(secrets.redact(message, MAX_ERROR_LENGTH)),
})
