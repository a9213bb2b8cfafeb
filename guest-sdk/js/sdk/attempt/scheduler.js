// Decides when each step begins and when the handler gets each outcome, so that every attempt takes the same path.
//
// Outcomes are stored and handed over one at a time, and the handler reacts to each before it gets the next. A later
// attempt gets the stored outcomes in the same order, and starts nothing new until it has caught up.
//
// The sandbox's SDK and the Node client have identical copies of this file.

import { onRace, watchRaces } from './races.js'
import { TimerNames } from './timer-names.js'

/**
 * A sleep, or a wait for a signal or for jobs, as the worker protocol describes it.
 * @typedef {{ name: string, for_ms?: number, timeout_ms?: number, ids?: string[] }} Wait
 */

/**
 * A one-shot timer that the handler has set outside its steps.
 * @typedef {object} Timer
 * @property {() => boolean} isActive false once it is cleared, or no longer keeps the process alive
 * @property {() => number} remainingMs
 * @property {() => void} fire runs its callback now, and never again
 */

/**
 * @typedef {object} Environment
 * @property {() => string[] | Promise<string[]>} history the names of the stored outcomes, in order
 * @property {(waits: Wait[], suspends: boolean) => any} first returns or resolves to `{ index, outcome }` for the first
 *   wait that is over, or to `{ pollInMs }`. If it suspends the job, it throws or doesn't return.
 * @property {() => boolean} isBusy whether the handler has work that can make progress, including running steps
 * @property {(maxMs: number) => () => boolean} watchTimers notes the pending intervals, and other timers that weren't
 *   passed to `addTimer`, whose delay is below `maxMs`. Returns a function that tells whether any of them has yet to fire.
 * @property {number} blindMs how long work that `isBusy` can't see is given to reach its next step
 * @property {() => Promise<unknown>} nextTask resolves once the microtasks have run
 * @property {(ms: number, callback: () => void) => () => void} delay sets a timer, and returns a function that clears it
 */

/**
 * Something that the handler is waiting for.
 * @typedef {object} Entry
 * @property {string} name
 * @property {(value: any) => void} resolve
 * @property {(error: unknown) => void} reject
 * @property {() => unknown} [request] for a step, asks the host to begin it or to store its outcome
 * @property {Wait} [wait]
 * @property {Timer} [timer]
 * @property {string} [alias] another name under which an earlier attempt may have stored the timer
 * @property {boolean} [isDue] whether the timer has expired
 * @property {boolean} [hasLostToWait] whether a wait ended while the timer was pending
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

/** Each stored timer is one of the job's 1,000 steps. Beyond this many, only those that race with a wait are stored. */
const MAX_TIMERS = 100

export class Scheduler {
  #environment
  /** The stored outcomes that the handler hasn't got, in order. Undefined until needed. @type {Set<string> | undefined} */
  #history
  /** The stored outcomes that were left out because the handler didn't reach them. It still may. @type {Set<string>} */
  #passedOver = new Set()
  /** Whether the handler has failed to reach the next stored outcome, so that other steps may run. */
  #hasDiverged = false
  /** Since when the handler has neither reached the next stored outcome nor got any other. @type {number | undefined} */
  #stuckSince
  /** The steps that haven't begun. @type {Map<string, Entry>} */
  #beginning = new Map()
  /** The steps whose work has ended, and whose outcome isn't stored yet. @type {Entry[]} */
  #ending = []
  /** @type {Map<string, Entry>} */
  #waits = new Map()
  /** @type {Map<string, Entry>} */
  #timers = new Map()
  /** For each step and wait without an outcome, how many outcomes preceded it. @type {Map<string, number>} */
  #unsettled = new Map()
  /** The waits that were passed to a race. @type {Set<string>} */
  #racing = new Set()
  #outcomes = 0
  #storedTimers = 0
  #pruneTimersAt = 64
  #timerNames = new TimerNames()
  /** The timers that expired before the history was needed. @type {string[]} */
  #earlyTimers = []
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
    const name = this.#timerNames.add()
    /** @type {Entry} */
    const entry = { name, timer, resolve: () => timer.fire(), reject: () => {} }
    if (this.#timers.size > this.#pruneTimersAt) this.#pruneTimers()
    this.#timers.set(name, entry)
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

  /**
   * Forgets the pending waits, and leaves the timers to the clock. Returns the timers that a wait has beaten, or that
   * may be the timeout of a dropped wait and so would never be cleared.
   */
  dropWaits() {
    const hadWaits = this.#waits.size > 0
    for (const name of this.#waits.keys()) this.#unsettled.delete(name)
    this.#waits.clear()
    const timers = [...this.#timers.values()]
    this.#timers.clear()
    for (const { timer, isDue } of timers) {
      if (isDue && timer?.isActive()) timer.fire()
    }
    this.#wake()
    return timers.flatMap(({ timer, hasLostToWait }) => (timer && (hasLostToWait || hadWaits) ? [timer] : []))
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
      this.#nameTimers(name)
      this.#start()
    })
  }

  /**
   * Gives the timers that were set since the previous step or wait their final names, starting with the latest.
   * @param {string} step
   */
  #nameTimers(step) {
    const entries = [...this.#timers.values()].filter(({ alias, timer }) => alias === undefined && timer?.isActive())
    const names = entries.toReversed().map((entry) => ({ entry, ...this.#timerNames.finalize(entry.name, step) }))
    // Timers that are due together fire in the order of `#timers`.
    for (const { entry, name, alias } of names.toReversed()) this.#renameTimer(entry, name, alias)
    this.#timerNames.reach(step)
  }

  /**
   * @param {Entry} entry
   * @param {string} name
   * @param {string} alias
   */
  #renameTimer(entry, name, alias) {
    this.#timers.delete(entry.name)
    entry.name = name
    entry.alias = alias
    this.#timers.set(name, entry)
  }

  /**
   * If the next stored outcome has the alias of a timer, makes that the timer's name.
   * @param {Set<string>} history
   */
  #resolveAlias(history) {
    const [next] = history
    if (next === undefined) return
    const entry = [...this.#timers.values()].find(({ name, alias }) => alias === next && !history.has(name))
    if (entry !== undefined) this.#renameTimer(entry, next, entry.name)
  }

  /** @param {Entry} entry */
  #expire(entry) {
    if (this.#areTimersRacing() && this.#timers.has(entry.name)) {
      entry.isDue = true
      this.#pollAt = 0
      this.#start()
      return
    }
    if (this.#history !== undefined) this.#history.delete(entry.name)
    else if (this.#earlyTimers.length < MAX_TIMERS) this.#earlyTimers.push(entry.name)
    // A timer that beats work outside steps has also beaten the steps that this work would have led to.
    const isCaughtUp = this.#history === undefined || this.#history.size === 0
    const mayStore = isCaughtUp && this.#timers.has(entry.name) && this.#storedTimers < MAX_TIMERS
    if (mayStore && this.#environment.isBusy()) this.#expireDurably(entry)
    else this.#settle(entry)
  }

  /** Whether a timer that expires now has to take its turn, and be stored. */
  #areTimersRacing() {
    return this.#waits.size > 0 || (this.#unsettled.size > 0 && this.#storedTimers < MAX_TIMERS)
  }

  #pruneTimers() {
    for (const { name, timer } of this.#timers.values()) {
      if (!timer?.isActive()) this.#timers.delete(name)
    }
    this.#pruneTimersAt = Math.max(64, 2 * this.#timers.size)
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
        this.#pruneTimers()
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
    const history = new Set(this.#isClosed ? [] : await this.#environment.history())
    // A timer that is stored during a replay would get a later turn than it had.
    if (history.size > 0) this.#unstoredTimers = []
    for (const name of this.#earlyTimers) history.delete(name)
    return history
  }

  /**
   * Does the next thing. Returns whether the handler may have reacted to it.
   * @param {Set<string>} history
   */
  async #advance(history) {
    this.#resolveAlias(history)
    const [next] = history
    const stored = this.#firstReached(this.#passedOver) ?? this.#reached(next)
    if (this.#unstoredTimers.length > 0 && this.#hasWork()) {
      await this.#environment.first([{ name: /** @type {string} */ (this.#unstoredTimers.shift()), for_ms: 0 }], false)
    } else if (stored !== undefined && this.#wouldFireEarly(stored)) {
      await this.#pause(IDLE_CHECK_MS)
    } else if (stored !== undefined) {
      this.#hasDiverged = false
      this.#passedOver.delete(stored.name)
      history.delete(stored.name)
      await (stored.request ? this.#request(stored) : this.#ask([stored], false))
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
   * Whether firing a stored timer now could cut short work outside steps, which had ended when the timer first fired.
   * @param {Entry} entry
   */
  #wouldFireEarly({ timer, isDue }) {
    return timer !== undefined && !isDue && this.#environment.isBusy()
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
    const due = [...this.#timers.values()].find(({ isDue }) => isDue)
    if (this.#hasDiverged && unstored !== undefined) {
      await this.#call(unstored)
    } else if (this.#hasDiverged && later === undefined && this.#ending.length > 0) {
      await this.#endStep()
    } else if (due !== undefined && !history.has(due.name) && !this.#areTimersRacing()) {
      this.#settle(due)
    } else if (this.#mayStillReachNext()) {
      await this.#pause(IDLE_CHECK_MS)
    } else if (!this.#hasDiverged) {
      this.#hasDiverged = true
    } else if (this.#mayProgress()) {
      await this.#pause(IDLE_CHECK_MS)
    } else if (later !== undefined) {
      this.#passOver(history, later.name)
    } else {
      await this.#poll()
    }
  }

  #mayStillReachNext() {
    this.#stuckSince ??= performance.now()
    const isBusy = this.#mayProgress() || this.#timers.size > 0
    const patience = isBusy ? PATIENCE_MS : this.#environment.blindMs
    return performance.now() - this.#stuckSince < patience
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

  /** @param {Entry} timer one that is due */
  #expireDurably(timer) {
    this.#storedTimers++
    this.#unstoredTimers.push(timer.name)
    this.#settle(timer)
  }

  #hasDueTimer() {
    return [...this.#timers.values()].some(({ isDue }) => isDue)
  }

  /** Asks the host about the waits if it is time to, and suspends the job if nothing else can make progress. */
  async #poll() {
    const due = [...this.#timers.values()].find(({ isDue }) => isDue)
    if (due !== undefined && this.#waits.size === 0) return this.#expireDurably(due)
    const isIdle = !this.#mayProgress()
    // A timer of a busy handler may be the timeout of a request. Storing it would let it expire early in a later attempt.
    const timers = [...this.#timers.values()].filter(({ isDue }) => isIdle || isDue)
    const isBrief = timers.some(({ timer }) => (timer?.remainingMs() ?? 0) <= SHORT_TIMER_MS)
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
   * @param {Entry[]} entries
   * @param {boolean} suspends
   */
  async #ask(entries, suspends) {
    const waits = entries.map(({ name, timer, wait, isDue }) =>
      timer ? { name, for_ms: isDue ? 0 : Math.ceil(timer.remainingMs()) } : /** @type {Wait} */ (wait),
    )
    const { index, outcome, pollInMs } = await this.#environment.first(waits, suspends)
    if (index === undefined) {
      this.#pollAt = performance.now() + pollInMs
      // The database's clock may be behind this one, and a busy loop would only ask again.
      if (this.#hasDueTimer()) await this.#pause(Math.min(pollInMs, IDLE_CHECK_MS))
      return
    }
    const entry = entries[index]
    this.#pollAt = 0
    if (entry.timer) this.#storedTimers++
    if (this.#waits.has(entry.name) || (this.#timers.has(entry.name) && entry.timer?.isActive())) {
      this.#settle(entry, outcome)
    }
  }

  /**
   * Makes the request that gives a step its outcome.
   * @param {Entry} step
   */
  async #request(step) {
    const resolve = (/** @type {unknown} */ outcome) => {
      this.#timerNames.followStep(step.name)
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
   * @param {Entry} entry a wait or a timer
   * @param {unknown} [outcome]
   */
  #settle({ name, resolve, wait }, outcome) {
    if (wait === undefined) this.#timerNames.followTimer(name)
    else this.#timerNames.followStep(name)
    if (this.#waits.delete(name)) {
      for (const timer of this.#timers.values()) timer.hasLostToWait = true
    }
    this.#timers.delete(name)
    this.#unsettled.delete(name)
    this.#outcomes++
    this.#stuckSince = undefined
    resolve(outcome)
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
