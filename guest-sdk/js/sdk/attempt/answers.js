// The answers other than a result. Throw them. Their shape is that of `job-error` in wit/handler.wit.

import { milliseconds } from './duration.js'
import { describe } from './describe.js'
import { parseJson, stringifyJson } from './json.js'
import { readable } from './rebuild.js'

/** Tells answers from data of the same shape. */
const answers = new WeakSet()

function answer(tag, val) {
  const created = { tag, val }
  answers.add(created)
  return created
}

const wellFormed = (message) => String(message).toWellFormed()

/** The attempt fails, and the job runs again after the backoff of its type. */
export const retry = (message) => answer('retry', wellFormed(message))

/** The attempt fails, and the job runs again after this delay. */
export const retryAfter = (message, delay) =>
  answer('retry-after', { message: wellFormed(message), afterMs: milliseconds(delay) })

/** The job is dead at once. */
export const fatal = (message) => answer('fatal', wellFormed(message))

/** Not a failure: the job runs again after this delay, and the attempt isn't counted. */
export const snooze = (delay) => answer('snooze', milliseconds(delay))

const TAGS = ['retry', 'retry-after', 'fatal', 'snooze']

// The maximum length of an error with its stack, in characters.
const MAX_TEXT = 4000

// A chain of causes may contain itself.
const MAX_CAUSES = 20

/**
 * The answer for a thrown value: the value itself if it is an answer, otherwise one that describes it. It is a retry
 * unless the error or one of its causes has an `answer(text)` of its own, as those of HTTP requests and steps have.
 */
export function thrownAnswer(thrown) {
  if (!(thrown instanceof Error) && TAGS.includes(readable(thrown)?.tag)) return thrown
  const text = describe(thrown).slice(0, MAX_TEXT)
  let error = thrown
  for (let depth = 0; error instanceof Error && depth < MAX_CAUSES; depth++, error = readable(error).cause) {
    if (typeof error.answer === 'function') return error.answer(text)
  }
  return retry(text)
}

/** Parses a payload. Throws a fatal answer unless it is JSON. */
export function parsePayload(json) {
  try {
    return parseJson(json)
  } catch (error) {
    throw fatal(`bad payload: ${error.message}`)
  }
}

/**
 * Throws if what a handler or a step has returned means that its work isn't done: an answer, which counts as if it had
 * been thrown, or a function or generator, whose code hasn't run.
 */
export function checkReturned(value, returner) {
  if (value?.tag !== undefined && answers.has(value)) throw value
  const isIterator = typeof value?.next === 'function' && (Symbol.iterator in value || Symbol.asyncIterator in value)
  if (isIterator || typeof value === 'function') {
    throw fatal(`${returner} returned a function or an iterator instead of doing the work; use an \`async\` function`)
  }
}

/** A handler's result as JSON, which is empty for `undefined`. Throws a fatal answer if it can't be serialized. */
export function serializeResult(result) {
  checkReturned(result, 'the handler')
  try {
    return stringifyJson(result) ?? ''
  } catch (error) {
    throw fatal(`the result cannot be written as JSON: ${error.message}`)
  }
}
