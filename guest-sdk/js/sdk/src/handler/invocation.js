// One call of a handler: from the payload's JSON to the result's. The sandbox, a worker and the fake all use this.

import { decode, UnfinishedValue } from '../values/json.js'
import { Workflow } from '../workflow/workflow.js'
import { fatal, throwIfAnswer } from './answers.js'
import { createContext } from './context.js'
import { encodeReturned } from './returned.js'

/** @import { Loop } from '../workflow/loop.js' */
/** @import { Host } from './host.js' */
/** @import { Handler } from './types.js' */

export class Invocation {
  #loop
  /** Set by `stop`. @type {{ error: unknown } | undefined} */
  #stopped
  /** Undefined until it is needed, because most handlers have no steps. @type {Workflow | undefined} */
  startedWorkflow
  /** What the handler has returned or thrown. @type {{ result: unknown } | { error: unknown } | undefined} */
  ending

  /**
   * @param {Host} host
   * @param {Loop} loop
   */
  constructor(host, loop) {
    this.#loop = loop
    this.host = host
    this.context = createContext(this)
  }

  /** Starts the workflow if necessary. Code that outlives the handler gets one that has already ended. */
  get workflow() {
    if (this.startedWorkflow === undefined) {
      this.startedWorkflow = new Workflow(this.host, this.#loop, this.ending)
      if (this.#stopped) this.startedWorkflow.stop(this.#stopped.error)
    }
    return this.startedWorkflow
  }

  /**
   * Called when the attempt is over. Rejects all pending and later steps and waits, and `run`.
   * @param {unknown} error
   */
  stop(error) {
    this.#stopped ??= { error }
    this.startedWorkflow?.stop(error)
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
    if (this.startedWorkflow !== undefined) await this.startedWorkflow.end('result' in this.ending)
    if (this.#stopped) throw this.#stopped.error
    if ('error' in this.ending) throw this.ending.error
    const json = this.#encodeResult(this.ending.result)
    this.startedWorkflow?.checkChildren()
    return json
  }

  /** @param {unknown} result */
  #encodeResult(result) {
    throwIfAnswer(result)
    try {
      return encodeReturned(result, 'result')
    } catch (error) {
      const { message } = /** @type {Error} */ (error)
      // Another attempt would only return the same result.
      if (error instanceof UnfinishedValue) throw fatal(`the result cannot be written as JSON: ${message}`)
      this.host.withholdResult(`it can't be written as JSON: ${message}`.toWellFormed())
      return 'null'
    }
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
