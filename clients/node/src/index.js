export { Fatal, Retry, Snooze } from './outcomes.js'
export { Client } from './client.js'
export {
  ApiError,
  BadRequest,
  ConnectionFailed,
  Forbidden,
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
  WaitTimeout,
  WrongState,
} from './errors.js'
export { RunningJob } from './running-job.js'
export { Worker } from './worker.js'

/** @typedef {import('./client.js').Enqueued} Enqueued */
/** @typedef {import('./duration.js').Duration} Duration */
/** @typedef {import('./job.js').Job} Job */
/** @typedef {import('./new-job.js').JobOptions} JobOptions */
/** @typedef {import('./new-job.js').NewJob} NewJob */
