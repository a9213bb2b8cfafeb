// Enforces that steps and waits race only with each other.
//
// The handler runs in turns. A turn begins when the handler gets an outcome, and lasts until its promise reactions have
// run. While a step or wait is pending, nothing else may advance the workflow, because a replay couldn't repeat its
// timing. Other turns do begin, for example when a library sends an error report. Such a turn is refused as soon as it
// calls or awaits a step or wait, or ends the handler.

import * as mistakes from './mistakes.js'

/** @import { Loop } from './loop.js' */

export class Turns {
  #loop
  #pendingName
  #abort
  #isOpen = false
  #isSuspended = false
  /** The step or wait that was pending when something else began this turn. @type {string | undefined} */
  #overtaken
  /** The call whose outcome the handler got last. @type {string | undefined} */
  #latest

  /**
   * @param {Loop} loop
   * @param {() => string | undefined} pendingName returns a step or wait that the handler is waiting for
   * @param {(message: string) => void} abort
   */
  constructor(loop, pendingName, abort) {
    this.#loop = loop
    this.#pendingName = pendingName
    this.#abort = abort
  }

  /**
   * Begins the turn in which the handler gets an outcome.
   * @param {string} name
   */
  openFor(name) {
    this.#latest = name
    this.open()
  }

  /** Begins a turn, in which the handler may run. */
  open() {
    if (this.#isOpen) return
    this.#isOpen = true
    this.#loop.afterMicrotasks(() => this.#close())
  }

  /** Called when the handler calls a step or a wait. Only then does the stack show the handler's location. */
  noticeCall() {
    // Watching starts only here, so that a handler without steps doesn't pay for it.
    this.#loop.onResume((isCleanup) => (isCleanup ? this.open() : this.#noticeCode()))
    this.#noticeCode()
    if (this.#overtaken !== undefined) this.#refuseTurn(this.#overtaken, this.#loop.currentFrames())
  }

  /** Called when the handler awaits a step or wait, or ends. */
  noticeProgress() {
    if (this.#overtaken !== undefined) this.#refuseTurn(this.#overtaken, [])
  }

  /** Called when the job is suspended. The handler has been unwound, so no later turn can show what it would do. */
  noticeSuspension() {
    this.#isSuspended = true
  }

  #noticeCode() {
    if (this.#isOpen) return
    this.#overtaken = this.#pendingName()
    this.open()
  }

  #close() {
    this.#isOpen = false
    if (this.#isSuspended) this.noticeProgress()
    this.#overtaken = undefined
    this.#checkTimers()
  }

  /** Refuses a timer that could begin a turn. A suspension would lose it, so it can't be left to fire. */
  #checkTimers() {
    const pending = this.#pendingName()
    if (pending === undefined) return
    const frames = this.#loop.findTimer()
    if (frames !== undefined) this.#abort(mistakes.timerBeside(pending, frames))
  }

  /**
   * @param {string} overtaken
   * @param {string[]} frames
   */
  #refuseTurn(overtaken, frames) {
    this.#overtaken = undefined
    this.#abort(mistakes.resumedBeside(overtaken, this.#latest, frames))
  }
}
