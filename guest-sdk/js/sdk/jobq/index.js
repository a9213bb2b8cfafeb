// What a handler can throw and catch. index.d.ts describes it, and the context that a handler receives.

export { fatal, retry, retryAfter, snooze } from './answers.js'
export { Headers, HttpError, Response } from './http.js'
export { StepError } from './steps.js'
