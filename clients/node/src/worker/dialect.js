// How a worker's steps write their values and errors.

import { inspect } from 'node:util'

import { decode, encode } from '../json.js'
import { Fatal, Retry, Snooze } from './outcomes.js'
import { failureOf } from './workflow/failure.js'

/** @import { Dialect } from './workflow/environment.js' */

/** @type {Dialect} */
export const DIALECT = {
  encode: (value) => encode(value, 'value'),
  decode,
  describe: (thrown) => inspect(thrown),
  misuse: (message) => new Fatal(message),

  classify(thrown) {
    const failure = failureOf(thrown)
    if (thrown instanceof Fatal) return { failure, fatal: true }
    if (thrown instanceof Snooze) return { failure, snooze_ms: thrown.delay }
    if (thrown instanceof Retry && thrown.after !== null) return { failure, retry_in_ms: thrown.after }
    return { failure }
  },
}
