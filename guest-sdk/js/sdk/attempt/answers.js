// The answers other than a result. Throw them. Their shape is that of `job-error` in wit/handler.wit.

import { StepFailed, uncaughtFailure } from '../workflow/failure.js'
import { milliseconds } from './duration.js'
import { describe } from './describe.js'
import { parseJson, stringifyJson } from './json.js'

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

/** A mistake in the handler's use of its context, which another attempt would repeat. */
export class Misuse extends Error {
  answer(text) {
    return fatal(text)
  }
}

const TAGS = ['retry', 'retry-after', 'fatal', 'snooze']

/** Whether a thrown value is an answer. */
export const isAnswer = (thrown) => !(thrown instanceof Error) && TAGS.includes(thrown?.tag)

// The maximum length of an error with its stack, in characters.
const MAX_TEXT = 4000

// A chain of causes may contain itself.
const MAX_CAUSES = 20

/**
 * The answer for a thrown value: the value itself if it is an answer, otherwise one that describes it. It is a retry
 * unless the error or one of its causes has an `answer(text)` of its own, as those of HTTP requests have.
 * The failure of a step is fatal, but not as a cause.
 */
export function thrownAnswer(thrown) {
  if (isAnswer(thrown)) return thrown
  if (thrown instanceof StepFailed) return fatal(uncaughtFailure(thrown))
  const text = describe(thrown).slice(0, MAX_TEXT)
  let error = thrown
  for (let depth = 0; error instanceof Error && depth < MAX_CAUSES; depth++, error = error.cause) {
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

/** An answer that a handler or a step returns counts as thrown. */
export function throwIfAnswer(value) {
  if (answers.has(value)) throw value
}

/** Whether a returned value is a function or a generator, whose code hasn't run. */
export function isUnfinishedWork(value) {
  const isIterator = typeof value?.next === 'function' && (Symbol.iterator in value || Symbol.asyncIterator in value)
  return isIterator || typeof value === 'function'
}

/** A handler's result as JSON, which is empty for `undefined`. Throws a fatal answer if it can't be serialized. */
export function serializeResult(result) {
  throwIfAnswer(result)
  if (isUnfinishedWork(result)) {
    throw fatal('the handler returned a function or an iterator instead of doing the work; use an `async` function')
  }
  try {
    return stringifyJson(result) ?? ''
  } catch (error) {
    throw fatal(`the result cannot be written as JSON: ${error.message}`)
  }
}
