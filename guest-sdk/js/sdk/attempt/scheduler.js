// Decides when each step begins and when the handler gets each outcome, so that every attempt takes the same path.
//
// Outcomes are stored and handed over one at a time, and the handler reacts to each before it gets the next. A later
// attempt gets the stored outcomes in the same order, and starts nothing new until it has caught up.
//
// The Node client links to this file, so it also runs in workers.

import { LateTimers, missedStep, nextStep } from './late-timers.js'
import { onRace, watchRaces } from './races.js'
import { hasTimeoutBeforeNextStep, isTimerName } from './timer-names.js'
import { MAX_TIMERS, PendingTimer, Timers } from './timers.js'

/** @import { Timer } from './timers.js' */

/**
 * A sleep, or a wait for a signal or for jobs, as the worker protocol describes it.
 * @typedef {{ name: string, for_ms?: number, timeout_ms?: number, ids?: string[] }} Wait
 */

/**
 * @typedef {object} Environment
 * @property {() => boolean} hasHistory false if earlier attempts are known to have stored no outcome
 * @property {() => string[] | Promise<string[]>} history the names of the stored outcomes, in order
 * @property {(waits: Wait[], suspends: boolean) => any} first returns or resolves to `{ index, outcome }` for the first
 *   wait that is over, or to `{ pollInMs }`. If it suspends the job, it throws or doesn't return.
 * @property {(message: string) => unknown} fail fails the attempt whatever the handler does, and returns the error
 * @property {() => boolean} isBusy whether the handler has work that can make progress, including running steps
 * @property {(maxMs: number) => () => boolean} watchTimers notes the pending intervals, and other timers that weren't
 *   passed to `addTimer`, whose delay is below `maxMs`. Returns a function that tells whether any of them has yet to fire.
 * @property {number} blindMs how long work that `isBusy` can't see is given to reach its next step
 * @property {() => Promise<unknown>} nextTask resolves once the microtasks have run
 * @property {(ms: number, callback: () => void) => () => void} delay sets a timer, and returns a function that clears it
 */

/**
 * A step or a wait that the handler is waiting for.
 * @typedef {object} Entry
 * @property {string} name
 * @property {(value: any) => void} resolve
 * @property {(error: unknown) => void} reject
 * @property {() => unknown} [request] for a step, asks the host to begin it or to store its outcome
 * @property {Wait} [wait]
 */

/** How often to check whether a busy handler has become idle, in milliseconds. */
const IDLE_CHECK_MS = 20

/** How long a busy handler is given to reach the step whose outcome is next, in milliseconds. */
const PATIENCE_MS = 5000

/** The job isn't suspended for a timer that expires within this many milliseconds. */
const SHORT_TIMER_MS = 1000

/**
 * An interval may be a heartbeat, or a rate limiter that begins the next step. If its delay is below this many
 * milliseconds, it gets to fire once after each outcome.
 */
const SHORT_INTERVAL_MS = 10_000

/** Timers raced against a step have a higher storage limit, so that sleeps can't crowd them out. */
const MAX_RACED_TIMERS = 2 * MAX_TIMERS

export class Scheduler {
  #environment
  /** The stored outcomes that the handler hasn't got, in order. Undefined until needed. @type {Set<string> | undefined} */
  #history
  /** The stored outcomes that were left out because the handler didn't reach them. It still may. @type {Set<string>} */
  #passedOver = new Set()
  /** Whether the handler has failed to reach the next stored outcome, so that other steps may run. */
  #hasDiverged = false
  /** Whether the handler has diverged while its timers didn't match the stored ones. */
  #hasMismatchedTimers = false
  /** Since when the handler has neither reached the next stored outcome nor got any other. @type {number | undefined} */
  #stuckSince
  /** The steps that haven't begun. @type {Map<string, Entry>} */
  #beginning = new Map()
  /** The steps whose work has ended, and whose outcome isn't stored yet. @type {Entry[]} */
  #ending = []
  /** @type {Map<string, Entry>} */
  #waits = new Map()
  #timers = new Timers()
  #late
  /** For each step and wait without an outcome, how many outcomes preceded it. @type {Map<string, number>} */
  #unsettled = new Map()
  /** The waits that were passed to a race. @type {Set<string>} */
  #racing = new Set()
  #outcomes = 0
  /**
   * The timers that have beaten other work. They are stored only once the handler goes on, so that a timeout which ends
   * the attempt starts anew in the next one.
   * @type {string[]}
   */
  #unstoredTimers = []
  /** The value of `#outcomes` when the intervals were last noted. @type {number | undefined} */
  #watchedOutcomes
  #isIntervalPending = () => false
  #pollAt = 0
  #isRunning = false
  #isClosed = false
  /** Ends the scheduler's pause. */
  #wake = () => {}

  /** @param {Environment} environment */
  constructor(environment) {
    this.#environment = environment
    this.#late = new LateTimers(this.#timers, environment.blindMs > 0)
    watchRaces()
  }

  /**
   * Calls `request` when the step may begin, or when its stored outcome is next. Resolves to what `request` returns.
   * @param {string} name
   * @param {() => unknown} request
   * @returns {Promise<any>}
   */
  begin(name, request) {
    return this.#add(name, (entry) => this.#beginning.set(name, { ...entry, request }))
  }

  /**
   * Calls `request`, which stores the outcome of a step, in that step's turn. Resolves to what `request` returns.
   * @param {string} name
   * @param {() => unknown} request
   * @returns {Promise<any>}
   */
  end(name, request) {
    return new Promise((resolve, reject) => {
      this.#ending.push({ name, request, resolve, reject })
      this.#start()
    })
  }

  /**
   * Records that a step has begun and won't call `end`, because its outcome was stored without a turn.
   * @param {string} name
   */
  drop(name) {
    if (this.#unsettled.delete(name)) this.#outcomes++
  }

  /**
   * Resolves to the outcome of a wait.
   * @param {Wait} wait
   * @returns {Promise<any>}
   */
  wait(wait) {
    onRace(() => this.#racing.add(wait.name))
    this.#pollAt = 0
    return this.#add(wait.name, (entry) => this.#waits.set(wait.name, { ...entry, wait }))
  }

  /**
   * Makes a timer durable for as long as it races with steps or waits. Returns the function to call when it expires.
   * @param {Timer} timer
   */
  addTimer(timer) {
    const entry = this.#timers.add(timer)
    if (this.#unsettled.size > 0) this.#start()
    return () => this.#expire(entry)
  }

  /** The names of the steps and waits that haven't lost a race: they began after the latest outcome, and outside any race. */
  strays() {
    const latest = [...this.#unsettled].filter(([, outcomes]) => outcomes === this.#outcomes)
    return latest.map(([name]) => name).filter((name) => !this.#racing.has(name))
  }

  /** Whether any step or wait has no outcome yet. */
  hasUnsettled() {
    return this.#unsettled.size > 0
  }

  /** Called when the handler has ended. Fails the attempt if a held timer may have made it miss a stored step. */
  checkNoStepIsMissed() {
    const step = nextStep(this.#history ?? [])
    if (this.#late.overdueStep !== undefined && step !== undefined) this.#environment.fail(missedStep(step))
  }

  /**
   * Forgets the pending waits, and leaves the timers to the clock. Returns the timers that a wait has beaten, or that
   * may be the timeout of a dropped wait and so would never be cleared.
   */
  dropWaits() {
    const hadWaits = this.#waits.size > 0
    for (const name of this.#waits.keys()) this.#unsettled.delete(name)
    this.#waits.clear()
    const timers = this.#timers.all()
    for (const entry of timers) {
      this.#timers.remove(entry)
      if (entry.hasExpired() && entry.isActive()) entry.timer.fire()
    }
    this.#wake()
    return timers.flatMap(({ timer, hasLostToWait }) => (hasLostToWait || hadWaits ? [timer] : []))
  }

  /** Begins nothing more. The outcomes of running steps are still stored. */
  close() {
    this.#isClosed = true
    this.#unstoredTimers = []
    for (const name of this.#beginning.keys()) this.#unsettled.delete(name)
    this.#beginning.clear()
    this.dropWaits()
  }

  /**
   * Rejects the steps that haven't begun and the waits, and begins nothing more.
   * @param {unknown} error
   */
  abort(error) {
    for (const { reject } of [...this.#beginning.values(), ...this.#waits.values()]) reject(error)
    this.close()
  }

  /**
   * @param {string} name
   * @param {(entry: Entry) => void} register
   */
  #add(name, register) {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) return
      register({ name, resolve, reject })
      this.#unsettled.set(name, this.#outcomes)
      this.#watchedOutcomes = undefined
      this.#timers.reach(name)
      this.#start()
    })
  }

  /** @param {PendingTimer} entry */
  #expire(entry) {
    if (!this.#timers.has(entry)) {
      this.#fire(entry)
    } else if (this.#isRacing(entry) || this.#hasDueTimer() || this.#isReplaying()) {
      entry.isDue = true
      this.#timers.due.add(entry)
      this.#pollAt = 0
      this.#start()
    } else {
      this.#fireOutOfTurn(entry)
    }
  }

  /**
   * Gives due timers their full delay again, so that a slow replay doesn't cut short the work that follows.
   * @param {PendingTimer[]} entries
   */
  #restartTimers(entries) {
    for (const entry of entries) {
      entry.restartedAt = performance.now()
      entry.isDue = false
      this.#timers.due.delete(entry)
      entry.clearRestart?.()
      entry.clearRestart = this.#environment.delay(entry.delayMs, () => {
        if (entry.isActive()) this.#expire(entry)
      })
    }
  }

  #isReplaying() {
    if (this.#history === undefined && !this.#environment.hasHistory()) this.#history = new Set()
    return this.#history === undefined || this.#history.size > 0
  }

  /** @param {PendingTimer} entry one that is due, and doesn't race with a step or a wait */
  #fireOutOfTurn(entry) {
    // Storing a timer during a replay would put it too late in the history.
    const mayStore = !this.#isReplaying() && this.#timers.stored < MAX_TIMERS
    if (this.#history?.delete(entry.name)) this.#timers.stored++
    if (mayStore && this.#late.canBeatWork(entry, this.#environment.isBusy())) this.#fireDurably(entry)
    else this.#fire(entry)
  }

  #dueOutOfTurn() {
    return [...this.#timers.due].filter((entry) => !this.#isRacing(entry))
  }

  /**
   * Fires the due timers that can't have lost, and holds the others up to the time limit.
   * @param {Set<string>} history
   */
  async #releaseTimers(history) {
    const due = this.#dueOutOfTurn()
    const isBusy = this.#environment.isBusy()
    const followsHistory = history.size > 0 && !this.#hasDiverged
    const free = due.filter((entry) => !(followsHistory && this.#late.mayHaveLost(entry, isBusy)))
    if (free.length > 0) {
      await this.#fireEach(free)
    } else if (this.#late.mayHold()) {
      const start = performance.now()
      await this.#pause(IDLE_CHECK_MS)
      this.#late.heldMs += performance.now() - start
    } else {
      await this.#stopHolding(due, history)
    }
  }

  /**
   * Fires the shortest of the held timers, which are the innermost timeouts, and restarts the others.
   * @param {PendingTimer[]} held
   * @param {Set<string>} history
   */
  async #stopHolding(held, history) {
    const [shortest] = held.toSorted((a, b) => a.delayMs - b.delayMs)
    const innermost = held.filter((entry) => !shortest.isShorterThan(entry))
    const [next] = history
    if (innermost.some((entry) => this.#late.couldWinUnnoticed(entry, next))) {
      throw this.#environment.fail(missedStep(next))
    }
    this.#late.overdueStep = nextStep(history)
    this.#restartTimers(held.filter((entry) => shortest.isShorterThan(entry)))
    await this.#fireEach(innermost)
  }

  /** @param {PendingTimer[]} due */
  async #fireEach(due) {
    for (const entry of due) {
      if (!this.#timers.due.has(entry) || !entry.isActive() || this.#isRacing(entry)) continue
      this.#fireOutOfTurn(entry)
      await this.#environment.nextTask()
    }
  }

  /**
   * Whether a timer that expires now has to take its turn, and be stored.
   * @param {PendingTimer} entry
   */
  #isRacing({ isRaced }) {
    const mayStore = this.#timers.stored < (isRaced ? MAX_RACED_TIMERS : MAX_TIMERS)
    return this.#waits.size > 0 || (this.#unsettled.size > 0 && mayStore)
  }

  #start() {
    this.#wake()
    if (this.#isRunning) return
    this.#isRunning = true
    void this.#run()
  }

  async #run() {
    try {
      do {
        await this.#environment.nextTask()
        this.#watchIntervals()
        this.#history ??= await this.#loadHistory()
        this.#timers.prune()
      } while ((await this.#advance(this.#history)) || this.#hasWork())
    } catch (error) {
      this.abort(error)
    }
    this.#isRunning = false
    if (this.#hasWork()) this.#start()
  }

  #watchIntervals() {
    if (this.#watchedOutcomes === this.#outcomes) return
    this.#watchedOutcomes = this.#outcomes
    this.#isIntervalPending = this.#environment.watchTimers(SHORT_INTERVAL_MS)
  }

  #mayProgress() {
    return this.#environment.isBusy() || this.#isIntervalPending()
  }

  #hasWork() {
    return this.#beginning.size + this.#ending.length + this.#waits.size > 0 || this.#hasDueTimer()
  }

  async #loadHistory() {
    return new Set(this.#isClosed ? [] : await this.#environment.history())
  }

  /**
   * Does the next thing. Returns whether the handler may have reacted to it.
   * @param {Set<string>} history
   */
  async #advance(history) {
    this.#timers.resolveAlias(history)
    const [next] = history
    const stored = this.#firstReached(this.#passedOver) ?? this.#reached(next)
    if (this.#unstoredTimers.length > 0 && this.#unsettled.size > 0 && this.#hasWork()) {
      await this.#environment.first([{ name: /** @type {string} */ (this.#unstoredTimers.shift()), for_ms: 0 }], false)
    } else if (stored !== undefined && !this.#wouldFireEarly(stored)) {
      await this.#replay(stored, history)
    } else if (this.#dueOutOfTurn().length > 0) {
      await this.#releaseTimers(history)
    } else if (stored !== undefined) {
      await this.#pause(IDLE_CHECK_MS)
    } else if (history.size > 0 && !this.#isClosed && this.#hasWork()) {
      await this.#catchUp(history)
    } else if (this.#beginning.size > 0) {
      const [step] = this.#beginning.values()
      await this.#call(step)
    } else if (this.#ending.length > 0) {
      await this.#endStep()
    } else if (this.#waits.size > 0 || this.#hasDueTimer()) {
      await this.#poll()
    } else {
      return false
    }
    return true
  }

  /**
   * Hands over a stored outcome.
   * @param {Entry | PendingTimer} stored
   * @param {Set<string>} history
   */
  #replay(stored, history) {
    this.#hasDiverged = false
    this.#passedOver.delete(stored.name)
    const isLast = history.delete(stored.name) && history.size === 0
    if (stored instanceof PendingTimer) return this.#ask([stored], false)
    if (isLast) this.#restartTimers([...this.#timers.due])
    return stored.request ? this.#request(stored) : this.#ask([stored], false)
  }

  /**
   * Whether firing a stored timer now could cut short work outside steps, which had ended when the timer first fired.
   * @param {Entry | PendingTimer} entry
   */
  #wouldFireEarly(entry) {
    if (!(entry instanceof PendingTimer) || entry.isDue) return false
    const isBusy = this.#environment.isBusy()
    return this.#unsettled.size > 0 ? isBusy : this.#late.canBeatWork(entry, isBusy)
  }

  /**
   * Returns the step, wait or timer with this name, if the handler is waiting for it.
   * @param {string} name
   */
  #reached(name) {
    return this.#beginning.get(name) ?? this.#waits.get(name) ?? this.#timers.get(name)
  }

  /** @param {Set<string>} names */
  #firstReached(names) {
    return [...names].map((name) => this.#reached(name)).find((entry) => entry !== undefined)
  }

  /**
   * Does the next thing while the handler hasn't reached the next stored outcome. Work outside steps may yet lead there,
   * or a step that is being retried. The code may also have changed. Whatever could decide a race differently comes last.
   * @param {Set<string>} history
   */
  async #catchUp(history) {
    const unstored = [...this.#beginning.values()].find(({ name }) => !history.has(name))
    const later = this.#firstReached(history)
    const step = nextStep(history)
    if (step !== undefined && this.#isMissed(step)) {
      throw this.#environment.fail(missedStep(step))
    } else if (this.#hasDiverged && unstored !== undefined) {
      await this.#call(unstored)
    } else if (this.#hasDiverged && later === undefined && this.#ending.length > 0) {
      await this.#endStep()
    } else if (this.#mayStillReachNext(step)) {
      await this.#pause(IDLE_CHECK_MS)
    } else if (!this.#hasDiverged) {
      const [next] = history
      this.#hasDiverged = true
      if (isTimerName(next) || this.#hasDueTimer()) this.#hasMismatchedTimers = true
    } else if (this.#mayProgress()) {
      await this.#pause(IDLE_CHECK_MS)
    } else if (later !== undefined) {
      this.#passOver(history, later.name)
    } else {
      await this.#poll()
    }
  }

  /**
   * Whether a timer may be why the handler has reached other steps, but not the next stored one.
   * @param {string} step
   */
  #isMissed(step) {
    if (this.#reached(step) !== undefined) return false
    if (step === this.#late.overdueStep) return true
    if (!this.#hasDiverged) return false
    if (this.#late.overdueStep !== undefined) return true
    // A backoff is waiting for its turn as well. Giving up on the step would let the timeout around it win.
    const isStuck = !this.#mayProgress() && !this.#mayStillReachNext(step) && !this.#hasUnstoredStep()
    return isStuck && this.#late.hasLateBackoff()
  }

  #hasUnstoredStep() {
    return this.#ending.length > 0 || [...this.#beginning.keys()].some((name) => !this.#history?.has(name))
  }

  /** @param {string | undefined} step the next stored step or wait */
  #mayStillReachNext(step) {
    this.#stuckSince ??= performance.now()
    const isStepMissing = step !== undefined && this.#reached(step) === undefined
    return performance.now() - this.#stuckSince < this.#patienceMs(isStepMissing)
  }

  /** @param {boolean} isStepMissing false if only stored timers are missing */
  #patienceMs(isStepMissing) {
    if (this.#mayProgress()) return PATIENCE_MS
    const { blindMs } = this.#environment
    const suspectsUnseenWork = blindMs > 0 && !this.#hasMismatchedTimers
    if (!suspectsUnseenWork && this.#isStuckOnSleeps(isStepMissing)) return isStepMissing ? blindMs : 0
    return this.#timers.size > 0 ? PATIENCE_MS : blindMs
  }

  /**
   * Whether an idle replay is stuck because its sleeps differ from the stored ones, so that waiting wouldn't help.
   * @param {boolean} isStepMissing
   */
  #isStuckOnSleeps(isStepMissing) {
    const timers = this.#timers.all()
    const mayFire = timers.some((entry) => !this.#isRacing(entry))
    if (mayFire || hasTimeoutBeforeNextStep(this.#history ?? [])) return false
    if (!isStepMissing) return true
    // If such a timeout expires around a backoff, the attempt has to fail.
    const hasShortTimeout = timers.some((entry) => entry.isRaced && entry.delayMs <= PATIENCE_MS)
    return this.#hasDueTimer() && !hasShortTimeout
  }

  /**
   * Stops waiting for the stored outcomes before `next`.
   * @param {Set<string>} history
   * @param {string} next
   */
  #passOver(history, next) {
    for (const name of history) {
      if (name === next) return
      history.delete(name)
      this.#passedOver.add(name)
    }
  }

  #endStep() {
    return this.#request(/** @type {Entry} */ (this.#ending.shift()))
  }

  /** @param {PendingTimer} timer one that is due */
  #fireDurably(timer) {
    this.#timers.stored++
    this.#unstoredTimers.push(timer.name)
    this.#fire(timer)
  }

  #hasDueTimer() {
    return this.#timers.due.size > 0
  }

  /** Asks the host about the waits if it is time to, and suspends the job if nothing else can make progress. */
  async #poll() {
    const [due] = this.#timers.due
    if (due !== undefined && this.#waits.size === 0) return this.#fireDurably(due)
    const isIdle = !this.#mayProgress()
    // A timer of a busy handler may be the timeout of a request. Storing it would let it expire early in a later attempt.
    const timers = this.#timers.all().filter(({ isDue }) => isIdle || isDue)
    const isBrief = timers.some((entry) => entry.remainingMs() <= SHORT_TIMER_MS)
    const suspends = isIdle && !isBrief && this.#waits.size > 0
    // Without the timers, a wait could win although one of them expired first, while the job was suspended.
    const canDecide = timers.length > 0 || this.#timers.size === 0
    if (suspends || this.#hasDueTimer() || (canDecide && performance.now() >= this.#pollAt)) {
      await this.#ask([...this.#waits.values(), ...timers], suspends)
    } else {
      await this.#pause(IDLE_CHECK_MS)
    }
  }

  /**
   * Hands over the outcome of the first of these waits and timers that is over, if any is.
   * @param {(Entry | PendingTimer)[]} entries
   * @param {boolean} suspends
   */
  async #ask(entries, suspends) {
    const { index, outcome, pollInMs } = await this.#environment.first(entries.map(waitOf), suspends)
    if (index === undefined) {
      this.#pollAt = performance.now() + pollInMs
      // The database's clock may be behind this one, and a busy loop would only ask again.
      if (this.#hasDueTimer()) await this.#pause(Math.min(pollInMs, IDLE_CHECK_MS))
      return
    }
    const entry = entries[index]
    this.#pollAt = 0
    if (entry instanceof PendingTimer) {
      this.#timers.stored++
      if (this.#timers.has(entry) && entry.isActive()) this.#fire(entry)
    } else if (this.#waits.has(entry.name)) {
      this.#endWait(entry, outcome)
    }
  }

  /**
   * Makes the request that gives a step its outcome.
   * @param {Entry} step
   */
  async #request(step) {
    const resolve = (/** @type {unknown} */ outcome) => {
      this.#timers.names.followStep(step.name)
      step.resolve(outcome)
    }
    await this.#call({ ...step, resolve })
    this.#unsettled.delete(step.name)
    this.#outcomes++
  }

  /** @param {Entry} step */
  async #call({ name, request, resolve, reject }) {
    this.#beginning.delete(name)
    this.#stuckSince = undefined
    try {
      resolve(await request?.())
    } catch (error) {
      this.#unsettled.delete(name)
      reject(error)
    }
  }

  /**
   * @param {Entry} wait
   * @param {unknown} outcome
   */
  #endWait({ name, resolve }, outcome) {
    this.#timers.names.followStep(name)
    for (const timer of this.#timers.all()) timer.hasLostToWait = true
    this.#waits.delete(name)
    this.#unsettled.delete(name)
    this.#outcomes++
    this.#stuckSince = undefined
    resolve(outcome)
  }

  /** @param {PendingTimer} entry */
  #fire(entry) {
    this.#timers.names.followTimer(entry.name)
    this.#timers.remove(entry)
    this.#outcomes++
    this.#stuckSince = undefined
    entry.timer.fire()
  }

  /**
   * Resolves after `ms`, or as soon as the handler does something.
   * @param {number} ms
   * @returns {Promise<void>}
   */
  #pause(ms) {
    return new Promise((resolve) => {
      const cancel = this.#environment.delay(ms, resolve)
      this.#wake = () => {
        cancel()
        resolve()
      }
    })
  }
}

/** @param {Entry | PendingTimer} entry a wait or a timer */
function waitOf(entry) {
  if (entry instanceof PendingTimer) return { name: entry.name, for_ms: Math.ceil(entry.remainingMs()) }
  return /** @type {Wait} */ (entry.wait)
}
