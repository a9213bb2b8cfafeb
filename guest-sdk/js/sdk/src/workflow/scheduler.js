// Decides when each step begins and when the handler gets each outcome, so that every attempt takes the same path.
//
// The scheduler does one thing at a time, and lets the handler react to it before the next. Stored outcomes come first,
// in the order in which they were stored.

import { clearTimeout, setTimeout } from 'node:timers'
import { setImmediate } from 'node:timers/promises'

import { failedTry, logText, Misuse } from '../handler/answers.js'
import { StepFailed } from '../handler/failure.js'
import { decode } from '../values/json.js'
import { Patch, Step, Wait } from './calls.js'
import * as mistakes from './mistakes.js'
import { Try } from './scopes.js'

/** @import { Failure, Host } from '../handler/host.js' */
/** @import { Call } from './calls.js' */
/** @import { Loop } from './loop.js' */

/**
 * What the scheduler asks of its workflow.
 * @typedef {object} Director
 * @property {(stepTry: Try, earlierTries: number) => Promise<void>} runWork resolves when the try has its outcome
 * @property {(call: Call, read: () => unknown) => void} handOver
 * @property {(error: unknown) => void} stop called if the host has ended the attempt
 * @property {() => void} checkChildren throws if no more work may begin or be stored
 * @property {() => string[]} takeMarkers returns the retired patches to store before a step's outcome
 */

export class Scheduler {
  #host
  #loop
  #director
  /** The stored outcomes that haven't been replayed, in order. @type {Set<string> | undefined} */
  #history
  /** The patches that have no answer. @type {Set<Patch>} */
  #patches = new Set()
  /** The steps that haven't begun in this attempt. @type {Map<string, Step>} */
  #ready = new Map()
  /** The waits that aren't over, and the steps that wait for their backoff. @type {Map<string, Wait | Step>} */
  #waiting = new Map()
  /** The tries whose outcome isn't stored. @type {Set<Try>} */
  #tries = new Set()
  /** Those of `#tries` whose work has ended, in that order. @type {Set<Try>} */
  #ended = new Set()
  /** When to ask the host about the waits again, in terms of `performance.now()`. */
  #pollAt = 0
  #isStopped = false
  #isRunning = false
  #onDrained = () => {}
  #endPause = () => {}

  /**
   * @param {Host} host
   * @param {Loop} loop
   * @param {Director} director
   */
  constructor(host, loop, director) {
    this.#host = host
    this.#loop = loop
    this.#director = director
  }

  /** @param {Call} call */
  add(call) {
    if (call instanceof Step) this.#ready.set(call.name, call)
    else if (call instanceof Wait) this.#addWait(call)
    else if (call instanceof Patch) this.#patches.add(call)
    this.#wake()
  }

  /** Returns a try whose work is running, if there is one. */
  findRunning() {
    return this.#tries.values().find((stepTry) => !stepTry.hasEnded)
  }

  /** The stored names that no step or wait has replayed, including those of patches. */
  get unreplayed() {
    return this.#history ?? new Set()
  }

  /**
   * Called when the handler has ended. Resolves once the outcomes of the running steps are stored, or after `stop`.
   * @returns {Promise<void>}
   */
  drain() {
    return new Promise((resolve) => {
      if (!this.#isRunning || this.#isStopped) return resolve()
      this.#onDrained = resolve
      this.#endPause()
    })
  }

  /** Stops the scheduler from making further calls to the host. */
  stop() {
    this.#isStopped = true
    this.#endPause()
    this.#onDrained()
  }

  #wake() {
    this.#endPause()
    if (this.#isRunning) return
    this.#isRunning = true
    this.#loop.runAside(() => this.#run())
  }

  async #run() {
    try {
      this.#history ??= new Set(await this.#host.history())
      while (true) {
        // Let the handler react to the previous action, and let the I/O of running steps make progress.
        await setImmediate()
        const action = this.#isStopped ? undefined : this.#nextAction(this.#history)
        if (action === undefined) break
        await action()
      }
    } catch (error) {
      this.#director.stop(error)
    }
    this.#isRunning = false
    this.#onDrained()
  }

  /**
   * @param {Set<string>} history
   * @returns {(() => Promise<void>) | undefined}
   */
  #nextAction(history) {
    // The answer depends on how far the replay has got, so no outcome may come before it.
    const patch = this.#patches.values().find(isWanted)
    if (patch !== undefined) return () => this.#answer(patch)

    const stored = this.#takeStored(history)
    if (stored instanceof Step) return () => this.#begin(stored)
    if (stored instanceof Wait) return () => this.#ask([stored], false)

    const ready = this.#ready.values().find(isWanted)
    const ended = this.#ended.values().find((stepTry) => !stepTry.hasActiveStep())
    const isWorking = this.#tries.values().find((stepTry) => !stepTry.isBlocked()) !== undefined
    const waits = [...this.#waiting.values()].filter((wait) => !wait.scope.isEnding())
    if (waits.length > 0) {
      if (ready === undefined && !isWorking && !this.#loop.isBusy()) return () => this.#ask(waits, true)
      // Waits are polled before steps begin, or a long series of steps would keep a wait from winning.
      if (performance.now() >= this.#pollAt) return () => this.#ask(waits, false)
    }
    if (ready !== undefined) return () => this.#beginNew(ready)
    if (ended !== undefined) return () => this.#store(ended)
    if (waits.length > 0) return () => this.#pause(this.#pollAt - performance.now())
    if (isWorking) return () => this.#pause(Infinity)
    return undefined
  }

  /**
   * Returns the pending step or wait whose outcome was stored first, and removes it from the history.
   * @param {Set<string>} history
   */
  #takeStored(history) {
    for (const name of history) {
      const call = this.#ready.get(name) ?? this.#waiting.get(name)
      if (call === undefined || !isWanted(call)) continue
      history.delete(name)
      return call
    }
    return undefined
  }

  /** @param {Patch} patch */
  async #answer(patch) {
    const isPatched = await this.#host.patched(patch.name, patch.scope.name, patch.isRetired)
    this.#patches.delete(patch)
    this.#director.handOver(patch, () => (patch.isRetired ? undefined : isPatched))
  }

  /** @param {Step} step that has no stored outcome */
  #beginNew(step) {
    this.#director.checkChildren()
    return this.#begin(step)
  }

  /** @param {Step} step */
  async #begin(step) {
    const begun = await this.#host.begin(step.name, step.scope.name, step.once)
    this.#ready.delete(step.name)
    if (begun.state === 'finished') this.#handOverValue(step, begun.value)
    else if (begun.state === 'failed') this.#handOverFailure(step, begun.failure)
    else if (begun.state === 'backoff') this.#backOff(step)
    else if (!this.#isStopped) this.#startTry(step, begun.earlier_tries)
  }

  /**
   * @param {Step} step
   * @param {number} earlierTries
   */
  async #startTry(step, earlierTries) {
    const stepTry = new Try(step)
    step.currentTry = stepTry
    this.#tries.add(stepTry)
    await this.#director.runWork(stepTry, earlierTries)
    if (stepTry.isClosed) return
    this.#ended.add(stepTry)
    this.#wake()
  }

  /** @param {Try} stepTry whose work has ended */
  async #store(stepTry) {
    const { step } = stepTry
    const outcome = /** @type {NonNullable<Try['outcome']>} */ (stepTry.outcome)
    this.#close(stepTry)
    for (const marker of this.#director.takeMarkers()) await this.#host.patched(marker, undefined, true)
    if ('json' in outcome) {
      this.#director.checkChildren()
      await this.#host.finish(step.name, outcome.json)
      this.#handOverValue(step, outcome.json)
      return
    }
    const failure = await this.#fail(step, outcome.error)
    if (failure) this.#handOverFailure(step, failure)
    else this.#backOff(step)
  }

  /**
   * Stores that a try has failed, and returns the failure if it is final.
   * @param {Step} step
   * @param {unknown} error
   */
  #fail({ name, tries }, error) {
    const failed = failedTry(error)
    // The stack isn't stored anywhere else.
    if (failed.snooze_ms === undefined) this.#host.log('warn', `step \`${name}\` failed: ${logText(error)}`)
    return this.#host.fail(name, { ...failed, tries })
  }

  /**
   * Ends a try, and abandons the calls inside it. Those calls are rejected, because they may hold a limiter's slots.
   * @param {Try} stepTry
   */
  #close(stepTry) {
    stepTry.isClosed = true
    stepTry.hasEnded = true
    stepTry.step.currentTry = undefined
    this.#tries.delete(stepTry)
    this.#ended.delete(stepTry)
    for (const call of stepTry.pending) {
      if (call instanceof Step && call.currentTry !== undefined) this.#close(call.currentTry)
      call.reject(new Misuse(mistakes.outlived(call.name, stepTry.step.name)))
    }
  }

  /** @param {Step} step */
  #backOff(step) {
    step.isInBackoff = true
    this.#addWait(step)
  }

  /** @param {Wait | Step} wait */
  #addWait(wait) {
    this.#waiting.set(wait.name, wait)
    // The duration of a wait counts from when it is first sent to the host.
    this.#pollAt = 0
  }

  /**
   * Ends the first of these waits that is over, if any is.
   * @param {(Wait | Step)[]} waits
   * @param {boolean} suspends whether the attempt ends if none is
   */
  async #ask(waits, suspends) {
    const requests = waits.map(({ request }) => request)
    const first = await this.#host.first(requests, suspends)
    if (typeof first.index !== 'number') {
      this.#pollAt = performance.now() + (first.poll_in_ms ?? 0)
      return
    }
    const wait = waits[first.index]
    this.#waiting.delete(wait.name)
    if (wait instanceof Wait) {
      this.#director.handOver(wait, () => wait.read(first))
    } else if (!this.#isStopped && !wait.scope.isEnding()) {
      wait.isInBackoff = false
      await this.#begin(wait)
    }
  }

  /**
   * @param {Step} step
   * @param {string} json
   */
  #handOverValue(step, json) {
    this.#director.handOver(step, () => decode(json))
  }

  /**
   * @param {Step} step
   * @param {Failure} failure
   */
  #handOverFailure(step, failure) {
    this.#director.handOver(step, () => {
      throw new StepFailed(step.name, failure)
    })
  }

  /**
   * Resolves after `ms`, or as soon as there is something new to do.
   * @param {number} ms
   * @returns {Promise<void>}
   */
  #pause(ms) {
    return new Promise((resolve) => {
      const timer = ms === Infinity ? undefined : setTimeout(resolve, Math.max(ms, 1))
      this.#endPause = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }
}

/** @param {Call} call */
const isWanted = (call) => !call.scope.hasEnded
