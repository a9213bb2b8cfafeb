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
  JobqError,
  KeyConflict,
  LeaseLost,
  NotFound,
  TooLarge,
  TooManyRequests,
  Unauthorized,
  Unavailable,
  UnexpectedResponse,
  WaitTimeout,
  WrongState,
} from './errors.js'
export { Fatal, Retry, Snooze } from './worker/outcomes.js'
export { RunningJob } from './worker/running-job.js'
export { Worker } from './worker/worker.js'

/** @typedef {import('./client.js').ClientOptions} ClientOptions */
/** @typedef {import('./duration.js').Duration} Duration */
/** @typedef {import('./enqueue/new-job.js').Enqueued} Enqueued */
/** @typedef {import('./enqueue/new-job.js').JobOptions} JobOptions */
/** @typedef {import('./job.js').Job} Job */
/** @typedef {import('./worker/worker.js').WorkerOptions} WorkerOptions */
/**
 * @template T
 * @typedef {import('./json.js').Decoded<T>} Decoded
 */
/**
 * @template [Jobs=import('./enqueue/new-job.js').AnyJobs]
 * @typedef {import('./enqueue/new-job.js').NewJob<Jobs>} NewJob
 */
