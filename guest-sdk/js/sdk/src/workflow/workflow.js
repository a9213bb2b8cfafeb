// The steps and waits of one attempt. This file checks the handler's calls, and the scheduler answers them.

import { AsyncLocalStorage } from 'node:async_hooks'
import { setImmediate } from 'node:timers'

import { Misuse, throwIfAnswer } from '../handler/answers.js'
import { encodeReturned } from '../handler/returned.js'
import { Call, Patch, Step, Wait } from './calls.js'
import { FailedChildren } from './failed-children.js'
import * as mistakes from './mistakes.js'
import { Scheduler } from './scheduler.js'
import { Scope, Try } from './scopes.js'
import { Turns } from './turns.js'

/** @import { FirstWait, Host, WaitRequest } from '../handler/host.js' */
/** @import { Loop } from './loop.js' */

/** The try whose work has started the running code. @type {AsyncLocalStorage<{ workflow: Workflow, stepTry: Try }>} */
const current = new AsyncLocalStorage()

const MAX_TRIES = 2 ** 31 - 1

export class Workflow {
  #host
  #loop
  #scheduler
  #turns
  #handler = new Scope()
  #hasReturned
  /** The latest step or wait of each name. @type {Map<string, Call>} */
  #named = new Map()
  /** The waits and patches that the handler has called since its latest step. @type {Call[]} */
  #newWaits = []
  /** Set once the attempt is over. Every call is then rejected with `error`. @type {{ error: unknown } | undefined} */
  #stopped
  /** A step or wait that was pending when the job was suspended. @type {string | undefined} */
  #suspendedFor
  failedChildren = new FailedChildren(() => this.#currentScope() instanceof Try)

  /**
   * @param {Host} host
   * @param {Loop} loop
   * @param {object} [ending] what the handler has already returned or thrown
   */
  constructor(host, loop, ending) {
    this.#handler.hasEnded = ending !== undefined
    this.#hasReturned = ending !== undefined && 'result' in ending
    this.#host = host
    this.#loop = loop
    this.#scheduler = new Scheduler(host, loop, {
      runWork: (stepTry, earlierTries) => this.#runWork(stepTry, earlierTries),
      handOver: (call, read) => this.#handOver(call, read),
      stop: (error) => this.stop(error),
      checkChildren: () => this.checkChildren(),
      takeMarkers: () => this.failedChildren.takeMarkers(),
    })
    const pendingName = () => (this.#stopped ? this.#suspendedFor : this.#handler.findPending()?.name)
    this.#turns = new Turns(loop, pendingName, (message) => this.#abortEvenIfSuspended(message))
  }

  /**
   * @param {string} name
   * @param {(earlierTries: number) => unknown} work
   * @param {{ tries?: number }} [options]
   */
  step(name, work, options = {}, once = false) {
    if (typeof work !== 'function') return this.refuse(mistakes.noWork(name))
    if (!areStepOptions(options)) return this.refuse(mistakes.invalidOptions(name))
    const scope = this.#currentScope()
    if (scope === this.#handler) this.#requireAwaitedWaits(name)
    const tries = options.tries ?? (once ? 1 : undefined)
    return this.#add(new Step(name, scope, work, { once, tries }))
  }

  /**
   * @param {WaitRequest} request
   * @param {(outcome: FirstWait) => unknown} read returns or throws what the handler gets
   */
  wait(request, read) {
    const scope = this.#currentScope()
    if (scope instanceof Try) return this.refuse(mistakes.waitInStep(request.name, scope.step.name))
    const wait = new Wait(request, scope, read)
    this.#newWaits.push(wait)
    return this.#add(wait)
  }

  /**
   * @param {string} id
   * @param {boolean} isRetired
   */
  patch(id, isRetired) {
    const patch = new Patch(id, this.#currentScope())
    patch.isRetired = isRetired
    if (patch.scope === this.#handler) this.#newWaits.push(patch)
    return this.#add(patch)
  }

  /**
   * Makes the job dead because of an invalid call, and returns the promise for that call.
   * @param {string} message
   */
  refuse(message) {
    this.abort(message)
    return this.#add(new Call('', this.#handler))
  }

  /** Returns the step that owns a job enqueued now, or undefined for the attempt. Throws if that is unclear. */
  owner() {
    const scope = this.#currentScope()
    if (scope instanceof Try) {
      if (scope.hasEnded) throw new Misuse(mistakes.enqueuedLate(scope.step.name))
      return scope.name
    }
    // An event listener runs in the context of its emitter, so this may well be the running step's own code.
    const running = this.#scheduler.findRunning()
    if (running !== undefined) throw new Misuse(mistakes.enqueuedBeside(running.step.name))
    return undefined
  }

  /**
   * Called when the handler has returned or thrown. Resolves once the running steps are stored. Rejects if the attempt
   * has ended in another way, even if the handler caught that error.
   * @param {boolean} hasReturned
   */
  async end(hasReturned) {
    this.#turns.noticeProgress()
    this.#handler.hasEnded = true
    this.#hasReturned = hasReturned
    const mistake = hasReturned ? findMistake(this.#handler, 'the handler returned') : undefined
    await this.#scheduler.drain()
    if (mistake !== undefined) this.abort(mistake)
    if (this.#stopped) throw this.#stopped.error
  }

  /** Makes the job dead and throws, if the handler has used the result of a job that has none. */
  checkChildren() {
    const mistake = this.failedChildren.findUnchecked(this.#scheduler.unreplayed)
    if (mistake === undefined) return
    this.abort(mistake)
    throw this.#stopped?.error
  }

  /**
   * Makes the job dead, unless the attempt is already over.
   * @param {string} message
   */
  abort(message) {
    if (!this.#stopped) this.stop(this.#host.abort(message.toWellFormed()))
  }

  /**
   * Like `stop`, for a job that is now waiting.
   * @param {unknown} error
   */
  suspend(error) {
    this.#turns.noticeSuspension()
    if (!this.#stopped) this.#suspendedFor = this.#handler.findPending()?.name
    this.stop(error)
  }

  /**
   * Called when the attempt is over. Rejects all pending and later calls, so that the handler releases what it holds.
   * @param {unknown} error
   */
  stop(error) {
    if (this.#stopped) return
    this.#stopped = { error }
    this.#scheduler.stop()
    this.#unwind(this.#handler, error)
  }

  /** Whether the handler has called a step or a wait that hasn't settled. */
  hasPendingCall() {
    return this.#handler.pending.size > 0
  }

  /** Returns the outermost finished step that has started the running code. A replay would skip that code. */
  currentFinishedStep() {
    let name
    for (let scope = this.#currentScope(); scope instanceof Try; scope = scope.step.scope) {
      if (scope.hasFinished()) name = scope.name
    }
    return name
  }

  /**
   * Fails the try that has started the running code, unless its outcome is final. Returns whether it did.
   * @param {unknown} error
   */
  failCurrentTry(error) {
    const scope = this.#currentScope()
    if (!(scope instanceof Try) || scope.isClosed) return false
    if (scope.outcome === undefined || 'json' in scope.outcome) scope.outcome = { error }
    return true
  }

  /**
   * A worker can't see all I/O, so it may suspend a job whose handler is awaiting I/O. The worker finds out only when
   * the I/O ends.
   * @param {string} message
   */
  #abortEvenIfSuspended(message) {
    this.#suspendedFor = undefined
    this.stop(this.#host.abort(message))
  }

  #currentScope() {
    const store = current.getStore()
    return store?.workflow === this ? store.stepTry : this.#handler
  }

  /** @param {Call} call */
  #add(call) {
    const { name, scope } = call
    if (scope === this.#handler && !this.#stopped) {
      this.#turns.noticeCall()
      call.onAwait = () => this.#turns.noticeProgress()
    }
    this.#checkName(call)
    scope.add(call)

    if (this.#stopped) {
      this.#rejectLater(call, this.#stopped.error)
    } else if (scope instanceof Try && scope.isClosed) {
      call.reject(new Misuse(mistakes.outlived(name, scope.step.name)))
    } else {
      if (!(call instanceof Patch)) this.#reach(call)
      if (!scope.hasEnded) this.#scheduler.add(call)
      else if (call instanceof Step && scope === this.#handler && this.#hasReturned) this.#refuseLateStep(call)
    }
    return call.promise
  }

  /** @param {Step} step that was called after the handler had returned */
  #refuseLateStep(step) {
    if (!this.#handler.mayHaveRaced) this.abort(mistakes.abandoned(step.name, 'the handler returned'))
  }

  /**
   * Rejects a call of an attempt that is over. The event loop runs first, or a handler that catches every error and
   * calls again would block all other jobs of its process.
   * @param {Call} call
   * @param {unknown} error
   */
  #rejectLater(call, error) {
    this.#loop.unwind()
    this.#loop.runAside(() => setImmediate(() => call.reject(error)))
  }

  /** @param {Call} call */
  #checkName(call) {
    const { name } = call
    if (typeof name !== 'string' || !name.isWellFormed()) return this.abort(mistakes.invalidName(name))
    const earlier = call instanceof Patch ? undefined : this.#named.get(name)
    if (earlier === undefined) return
    const { scope } = earlier
    // The next try of a step calls the same steps again.
    if (scope instanceof Try && scope.isClosed && !scope.hasFinished()) return
    const repeatsWait = call instanceof Wait && earlier instanceof Wait && scope.pending.has(earlier)
    this.abort(repeatsWait ? mistakes.repeatedWait(name) : mistakes.duplicate(name))
  }

  /** @param {Call} call */
  #reach(call) {
    this.#named.set(call.name, call)
    this.#host.reach([call.name])
  }

  /**
   * Refuses a wait that the handler has passed without awaiting it. The handler has until the end of this turn to
   * combine the wait with the step.
   * @param {string} step
   */
  #requireAwaitedWaits(step) {
    const waits = this.#newWaits.splice(0).filter((wait) => !wait.isAwaited)
    if (waits.length === 0) return
    this.#loop.afterMicrotasks(() => {
      const skipped = waits.find((wait) => !wait.isAwaited)
      if (skipped !== undefined) this.abort(mistakes.notAwaited(skipped.name, `step \`${step}\``))
    })
  }

  /**
   * @param {Try} stepTry
   * @param {number} earlierTries
   */
  async #runWork(stepTry, earlierTries) {
    const { step } = stepTry
    const work = () => current.run({ workflow: this, stepTry }, step.work, earlierTries)
    try {
      const value = await step.context.runInAsyncScope(() => this.#loop.runStep(work))
      throwIfAnswer(value)
      if (!this.#stopped && !stepTry.isClosed) this.#acceptValue(stepTry, value)
    } catch (error) {
      stepTry.outcome ??= { error }
    }
    stepTry.hasEnded = true
    if (this.#stopped) this.#unwind(step.scope, this.#stopped.error)
  }

  /**
   * @param {Try} stepTry
   * @param {unknown} value what its work has returned
   */
  #acceptValue(stepTry, value) {
    const { name } = stepTry.step
    const mistake = findMistake(stepTry, `step \`${name}\` returned`)
    if (mistake !== undefined) return this.abort(mistake)
    try {
      stepTry.outcome ??= { json: encodeReturned(value, 'value') }
    } catch (error) {
      this.abort(mistakes.unstorable(name, error))
    }
  }

  /**
   * @param {Call} call
   * @param {() => unknown} read
   */
  #handOver(call, read) {
    if (this.#stopped || call.scope.hasEnded) return
    if (call.scope === this.#handler) this.#turns.openFor(call.name)
    call.settle(read)
  }

  /**
   * Rejects the calls of a scope. A running step is rejected only when its work has ended, so that the handler doesn't
   * release anything that the work still uses.
   * @param {Scope} scope
   * @param {unknown} error
   */
  #unwind(scope, error) {
    if (scope.pending.size === 0) return
    this.#loop.unwind()
    this.#turns.open()
    for (const call of scope.pending) {
      const stepTry = call instanceof Step ? call.currentTry : undefined
      if (stepTry !== undefined) this.#unwind(stepTry, error)
      if (stepTry === undefined || stepTry.hasEnded) call.reject(error)
    }
  }
}

/**
 * Returns the error for a function that has returned before its steps or waits, if it has.
 * @param {Scope} scope
 * @param {string} moment
 */
function findMistake(scope, moment) {
  const unawaited = scope.findUnawaited()
  if (unawaited !== undefined) return mistakes.notAwaited(unawaited.name, moment)
  const abandoned = scope.findAbandoned()
  return abandoned && mistakes.abandoned(abandoned.name, moment)
}

/** @param {any} options */
function areStepOptions(options) {
  if (typeof options !== 'object' || options === null) return false
  const { tries = 1, ...others } = options
  return Number.isInteger(tries) && tries >= 1 && tries <= MAX_TRIES && Object.keys(others).length === 0
}
