// What a handler imports, wherever it runs. types.ts describes the context that it receives.

export { fatal, retry, retryAfter, snooze } from './answers.js'
export { StepFailed } from './failure.js'
export { ensureOk, HttpError } from './http-error.js'
export { SignalTimeout } from './steps.js'
