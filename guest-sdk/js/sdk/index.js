// What a handler can import. index.d.ts describes it, and the context that a handler receives.

export { fatal, retry, retryAfter, snooze } from './attempt/answers.js'
export { ensureOk, HttpError } from './attempt/http-error.js'
export { SignalTimeout } from './attempt/steps.js'
export { StepFailed } from './workflow/failure.js'
