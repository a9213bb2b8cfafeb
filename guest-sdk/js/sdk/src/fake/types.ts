// The options of a fake host, and what it records.

import type { Context, FinishedJob } from '../handler/types.js'
import type { Duration } from '../values/duration.js'
import type { JobOptions } from '../values/new-job.js'

/** A request and its response. */
export interface Exchange {
  /** GET by default. */
  method?: string
  url: string
  /** Headers that the request must have, among others. */
  headers?: Record<string, string>
  /** The body that the request must have; `json` compares it as JSON. */
  body?: string
  json?: unknown
  response?: FakeResponse
  /** Fails the request with an HttpError of this `kind` instead of responding. */
  error?: 'denied' | 'invalid' | 'timed-out' | 'too-large' | 'connect' | 'tls' | 'broken'
}

export interface FakeResponse {
  /** 200 by default. */
  status?: number
  headers?: Record<string, string>
  body?: string
  json?: unknown
  url?: string
}

export interface FakeRequest {
  method: string
  url: string
  /** Names are in lower case. */
  headers: Record<string, string>
  body: string | undefined
}

/** Steps and waits by their name. */
export type FakeSteps = Record<string, FakeStep>

export interface FakeStep {
  /** Set once it has finished. */
  value?: unknown
  /** Set once it has failed, and won't be tried again. */
  failure?: { name: string; message: string; code?: string | number; status?: number }
  /** The position of its outcome among those of the job, starting at 1. */
  turn?: number
  /** The step that contains it. */
  parent?: string
  /** Until it has an outcome: how many tries have begun, and how many of those have failed. */
  tries?: number
  failures?: number
  /** Until it has an outcome: whether it is a `stepOnce`. */
  once?: boolean
  /** When its wait or its backoff ends, in milliseconds since the Unix epoch. */
  until?: number
}

/** How jobs have ended, by their id. The status is `completed` by default. */
export type FakeJobs = Record<string, Partial<Omit<FinishedJob, 'id'>>>

export interface FakeOptions {
  jobId?: string
  jobType?: string
  attempt?: number
  /** Also the default number of a step's tries. 3 by default. */
  maxAttempts?: number
  /** The delay between two tries of a step. With the default of 0, a step uses all its tries in one attempt. */
  backoff?: Duration
  remainingMs?: number
  isCancelled?: boolean
  enqueuedAt?: Date
  scheduledAt?: Date
  /** Also the clock of sleeps, timeouts and backoffs: to get past one, give the next attempt a time after its end. */
  startedAt?: Date
  timeoutMs?: number
  memoryLimit?: number
  fuelLimit?: number
  traceparent?: string
  /** Variables to set in `process.env`. A module's top-level code has already run, and doesn't see them. */
  env?: Record<string, string>
  /** A list of exchanges (each used once), a JSON file of them, or a function that handles every request. */
  http?: Exchange[] | string | URL | ((request: FakeRequest) => FakeResponse | Promise<FakeResponse>)
  /** Steps of earlier attempts. */
  steps?: FakeSteps
  /** The values of the signals that were sent to the job, by name. A wait without an outcome is a snooze. */
  signals?: Record<string, unknown>
  /** The names of signals whose timeout has passed. A wait without a timeout isn't affected. */
  timeOut?: string[]
  /** The children that have finished. Their ids are `follow-up 1`, `follow-up 2` and so on, across attempts. */
  jobs?: FakeJobs
  /** The dependencies of the job whose results it may read. */
  parents?: FakeJobs
  /** The previous attempt of the same job: its steps, signals, children and parents carry over. */
  after?: Fake
  /** The attempt ends after this step is stored. */
  crashAfter?: string
  /** The attempt ends before this step is stored, but after its effects. */
  crashIn?: string
}

/** A context, and what the handler did with it. */
export interface Fake extends Context {
  lines: string[]
  shown: [number, string][]
  /** The jobs that are committed: those of finished steps and, unless the attempt failed, those outside steps. */
  followUps: ({ type: string; payload: any } & JobOptions)[]
  /** The ids of `followUps`, in the same order. */
  readonly followUpIds: string[]
  requests: FakeRequest[]
  steps: FakeSteps
  /** The number of exchanges that were not used. */
  unusedResponses(): number
}
