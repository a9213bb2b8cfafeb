export { Client } from './client.js'
export {
  ApiError,
  BadRequest,
  ConnectionFailed,
  DatabaseLocked,
  Forbidden,
  HandlerHung,
  JobCancelled,
  JobFailed,
  JobFinished,
  JobqError,
  KeyConflict,
  LeaseLost,
  NotFound,
  SignalTooLate,
  TooLarge,
  TooManyRequests,
  TooManySignals,
  Unauthorized,
  Unavailable,
  UnexpectedResponse,
  WaitTimeout,
  WrongState,
} from './errors.js'
export { Fatal, Retry, SignalTimeout, Snooze } from './worker/outcomes.js'
export { RunningJob } from './worker/running-job.js'
export { Worker } from './worker/worker.js'

/** @typedef {import('./client.js').ClientOptions} ClientOptions */
/** @typedef {import('./duration.js').Duration} Duration */
/** @typedef {import('./enqueue/new-job.js').Enqueued} Enqueued */
/** @typedef {import('./enqueue/new-job.js').JobOptions} JobOptions */
/** @typedef {import('./job.js').Job} Job */
/** @typedef {import('./signal/new-signal.js').SentSignal} SentSignal */
/** @typedef {import('./worker/worker.js').WorkerOptions} WorkerOptions */
/**
 * @template [Result=any]
 * @typedef {import('./worker/waits.js').FinishedJob<Result>} FinishedJob
 */
/**
 * @template T
 * @typedef {import('./json.js').Decoded<T>} Decoded
 */
/**
 * @template [Jobs=import('./enqueue/new-job.js').AnyJobs]
 * @typedef {import('./enqueue/new-job.js').NewJob<Jobs>} NewJob
 */
