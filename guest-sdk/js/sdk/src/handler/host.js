// What a handler needs from the place where it runs. There are three implementations: the JavaScript engine's on
// wit/handler.wit, worker/host.js on HTTP, and fake/host.js.

/** @import { EncodedJob } from '../values/new-job.js' */
/** @import { Context, Level } from './types.js' */

/**
 * The functions from `history` on are the interface `workflow` of wit/handler.wit, with the fields of the HTTP protocol
 * for workers. If one of them ends the attempt, it doesn't return, or it throws the error with which the handler
 * unwinds.
 * @typedef {object} Host
 * @property {{ id: string, type: string, attempt: number, maxAttempts: number }} job
 * @property {() => Details} details
 * @property {() => AbortSignal} signal
 * @property {() => number} remainingMs
 * @property {() => boolean} isCancelled
 * @property {(level: Level, message: string) => void} log
 * @property {(percent: number, message: string) => void} progress
 * @property {(step: string | undefined, job: EncodedJob) => string} enqueue returns the id of a job that belongs to
 *   `step`, or else to the attempt
 * @property {(reason: string) => void} withholdResult
 * @property {() => Reply<string[]>} history
 * @property {(names: string[]) => void} reach
 * @property {(name: string, parent: string | undefined, once: boolean) => Reply<StepState>} begin
 * @property {(name: string, json: string) => Reply<void>} finish
 * @property {(name: string, request: FailedTry & { tries?: number }) => Reply<Failure | null | undefined>} fail
 * @property {(id: string, parent: string | undefined, isRetired: boolean) => Reply<boolean>} patched also `retire-patch`
 * @property {(waits: WaitRequest[], suspends: boolean) => Reply<FirstWait>} first `wait-for-first` or `poll-waits`
 * @property {(message: string) => unknown} abort makes the job dead, and returns the error to unwind with
 */

/**
 * The fields of a context that most handlers never read.
 * @typedef {Pick<Context,
 *   'enqueuedAt' | 'scheduledAt' | 'startedAt' | 'timeoutMs' | 'memoryLimit' | 'fuelLimit' | 'traceparent'>} Details
 */

/**
 * @template T
 * @typedef {T | Promise<T>} Reply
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

/** @type {(wait: WaitRequest) => boolean} */
export const isForSignal = ({ for_ms, ids, backoff }) => for_ms === undefined && ids === undefined && !backoff
