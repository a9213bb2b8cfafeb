// One call of a handler: from the payload's JSON to the result's. The sandbox, a worker and the fake all use this.

import { decode } from '../values/json.js'
import { Workflow } from '../workflow/workflow.js'
import { fatal, throwIfAnswer } from './answers.js'
import { createContext } from './context.js'
import { encodeReturned } from './returned.js'

/** @import { Loop } from '../workflow/loop.js' */
/** @import { Host } from './host.js' */
/** @import { Handler } from './types.js' */

export class Invocation {
  #loop
  /** What the handler has returned or thrown. @type {{ result: unknown } | { error: unknown } | undefined} */
  ending

  /**
   * @param {Host} host
   * @param {Loop} loop
   */
  constructor(host, loop) {
    this.#loop = loop
    this.workflow = new Workflow(host, loop)
    this.context = createContext(host, this.workflow)
  }

  /**
   * Calls the handler, and settles once its running steps are stored. Pass a rejection to `thrownAnswer`.
   * @param {Handler<any>} handle
   * @param {string} payload JSON
   * @returns {Promise<string>} JSON
   */
  async run(handle, payload) {
    // The handler's own code awaits its promise, so that the workflow sees what resolves it.
    const call = async () => await handle(parsePayload(payload), this.context)
    try {
      this.ending = { result: await this.#loop.runHandler(call) }
    } catch (error) {
      this.ending = { error }
    }
    await this.workflow.end('result' in this.ending)
    if ('error' in this.ending) throw this.ending.error
    return encodeResult(this.ending.result)
  }
}

/** @param {string} json */
function parsePayload(json) {
  try {
    return decode(json)
  } catch (error) {
    throw fatal(`bad payload: ${/** @type {Error} */ (error).message}`)
  }
}

/** @param {unknown} result */
function encodeResult(result) {
  throwIfAnswer(result)
  try {
    return encodeReturned(result, 'result')
  } catch (error) {
    // Another attempt would repeat the work, only to return the same result.
    throw fatal(`the result cannot be written as JSON: ${/** @type {Error} */ (error).message}`)
  }
}
