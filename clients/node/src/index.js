export { Client } from './client.js'
export {
  ApiError,
  BadRequest,
  ConnectionFailed,
  DatabaseLocked,
  Forbidden,
  HandlerHung,
  InvalidCode,
  JobCancelled,
  JobFailed,
  JobFinished,
  JobqError,
  KeyConflict,
  LeaseLost,
  NoSecretKey,
  NotFound,
  OverCeiling,
  PreconditionFailed,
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
export { StepFailed } from './worker/workflow/failure.js'

/** @typedef {import('./client.js').ClientOptions} ClientOptions */
/** @typedef {import('./deploy/deployment.js').DeployedType} DeployedType */
/** @typedef {import('./deploy/deployment.js').DeployedVersion} DeployedVersion */
/** @typedef {import('./deploy/deployment.js').Deployment} Deployment */
/** @typedef {import('./deploy/deployment.js').DeployResult} DeployResult */
/** @typedef {import('./deploy/over-http.js').DeployOptions} DeployOptions */
/** @typedef {import('./duration.js').Duration} Duration */
/** @typedef {import('./enqueue/new-job.js').Enqueued} Enqueued */
/** @typedef {import('./enqueue/new-job.js').JobOptions} JobOptions */
/** @typedef {import('./job.js').Job} Job */
/** @typedef {import('./schedules.js').Schedule} Schedule */
/** @typedef {import('./schedules.js').ScheduleOptions} ScheduleOptions */
/** @typedef {import('./signal/new-signal.js').SentSignal} SentSignal */
/** @typedef {import('./usage.js').Usage} Usage */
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
