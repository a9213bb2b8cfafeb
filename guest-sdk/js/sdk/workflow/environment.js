// What a workflow needs from the place where it runs: the sandbox, a Node worker or the fake host of a test.
//
// The Node client links to this directory, so its files import only each other and Node's modules.

/**
 * The interface `workflow` of wit/handler.wit, with the fields of the HTTP protocol for workers. A function may return
 * a promise, except for `reach`, `abort` and `warn`. If it ends the attempt, it doesn't return, or it throws the error
 * with which the handler unwinds.
 * @typedef {object} Host
 * @property {() => Answer<string[]>} history
 * @property {(names: string[]) => void} reach
 * @property {(name: string, parent: string | undefined, once: boolean) => Answer<StepState>} begin
 * @property {(name: string, json: string) => Answer<void>} finish
 * @property {(name: string, request: FailedTry & { tries?: number }) => Answer<Failure | null | undefined>} fail
 * @property {(id: string, parent: string | undefined) => Answer<boolean>} patched
 * @property {(waits: WaitRequest[], suspends: boolean) => Answer<FirstWait>} first `wait-for-first` or `poll-waits`
 * @property {(message: string) => unknown} abort makes the job dead, and returns the error to unwind with
 * @property {(message: string) => void} warn writes to the job's log
 */

/**
 * @template T
 * @typedef {T | Promise<T>} Answer
 */

/**
 * @typedef {{ state: 'open', earlier_tries: number }
 *   | { state: 'finished', value: string }
 *   | { state: 'failed', failure: Failure }
 *   | { state: 'backoff' }} StepState
 */

/** @typedef {{ name: string, message: string, code?: string | number | null, status?: number | null }} Failure */

/**
 * Without any of the optional fields, the step is retried after the backoff of the job's type.
 * @typedef {{ failure: Failure, fatal?: true, retry_in_ms?: number, snooze_ms?: number }} FailedTry
 */

/** @typedef {{ name: string, for_ms?: number, timeout_ms?: number, ids?: string[], backoff?: true }} WaitRequest */

/**
 * The position and outcome of the first wait that is over or, if none is, when to ask again.
 * @typedef {{ index?: number | null, value?: string | null, jobs?: any[], poll_in_ms?: number }} FirstWait
 */

/**
 * The event loop, which can distinguish the handler's own code from other code.
 *
 * The handler's code is its function, and the promise reactions, ticks, immediates and referenced timers that this code
 * sets up. A connection's callbacks don't count, because a pool shares its connections between steps and between jobs.
 * @typedef {object} Loop
 * @property {<T>(callback: () => T) => T} runStep calls the work of a step, which isn't the handler's code
 * @property {<T>(callback: () => T) => T} runAside calls code that is neither the handler's nor a step's
 * @property {(callback: (isCleanup: boolean) => void) => void} onResume sets the function to call before each promise
 *   reaction of the handler. `isCleanup` says that the handler set it up after `unwind`.
 * @property {(callback: () => void) => void} afterMicrotasks calls back once the ticks and promise reactions have run,
 *   and before any other callback
 * @property {() => string[]} currentFrames returns the lines of a stack trace, without those of the runtime
 * @property {() => string[] | undefined} findTimer returns the frames that have set a referenced timer of the handler,
 *   if one is pending
 * @property {() => boolean} isBusy whether a suspension would interrupt I/O
 * @property {() => void} unwind called before the promises of an attempt that is over are rejected
 */

/**
 * How a handler API writes values and errors.
 * @typedef {object} Dialect
 * @property {(value: unknown) => string} encode returns JSON, or throws why the value can't be stored
 * @property {(json: string) => any} decode
 * @property {(thrown: unknown) => FailedTry} classify says what to store for a thrown value, and when to try again
 * @property {(thrown: unknown) => string} describe returns a thrown value with its stack
 * @property {(message: string) => Error} misuse creates an error that is fatal unless it is caught
 */

export {}
