// What a handler can use. globals.d.ts has the global names.

/** A duration: milliseconds, or text such as "90s" or "1h30m" of the units ms, s, m, h, d and w. */
export type Duration = number | string

/** The answers other than a result. Throw them. */
export type Answer =
  | { tag: 'retry' | 'fatal'; val: string }
  | { tag: 'retry-after'; val: { message: string; afterMs: number } }
  | { tag: 'snooze'; val: number }

/** The attempt fails, and the job runs again after the backoff of its type. */
export function retry(message: string): Answer
/** The attempt fails, and the job runs again after this delay. */
export function retryAfter(message: string, delay: Duration): Answer
/** The job is dead at once. */
export function fatal(message: string): Answer
/** Not a failure: the job runs again after this delay, and the attempt isn't counted. */
export function snooze(delay: Duration): Answer

export interface Context {
  /** The same in every attempt of a job; use it as an idempotency key. */
  readonly jobId: string
  readonly jobType: string
  /** The first is 1. */
  readonly attempt: number
  readonly maxAttempts: number
  /** When the job was enqueued. */
  readonly enqueuedAt: Date
  /** When the job, or this attempt of it, was due. */
  readonly scheduledAt: Date
  /** When this attempt started. */
  readonly startedAt: Date
  /** The time limit of this attempt, in milliseconds. */
  readonly timeoutMs: number
  /** The memory limit of this attempt, in bytes. */
  readonly memoryLimit: number
  /** The fuel limit of this attempt; undefined if fuel isn't limited. */
  readonly fuelLimit: number | undefined
  /** The environment variables and secrets that jobq.toml grants. */
  readonly env: Readonly<Record<string, string | undefined>>
  /** Writes log lines; `jobq logs ID` shows them. */
  readonly log: Log
  /** HTTP requests, to the origins that jobq.toml grants. */
  readonly http: Http

  /** The time left before the host stops this attempt, in milliseconds. */
  remainingMs(): number
  /** Whether this job was cancelled. */
  isCancelled(): boolean
  /** Reports the progress: a percentage from 0 to 100 and a short message. */
  progress(percent: number, message: string): void
  /**
   * Enqueues a job when the current step finishes or, outside steps, when this attempt completes.
   * Returns the id. Throws an error with `tag: 'denied' | 'invalid'` if the job isn't accepted.
   */
  enqueue(job: FollowUp): string

  /**
   * Runs `act` once for all attempts: returns the value that an earlier attempt stored, or runs `act` and stores its value
   * as JSON. An attempt that dies between the effects of `act` and the end of the step repeats it.
   */
  step<T>(name: string, act: () => T): T
  /** A step that throws instead if an earlier attempt began it and didn't finish it. */
  stepOnce<T>(name: string, act: () => T): T
  /** A step of a loop: its name is `name:index`. */
  stepN<T>(name: string, index: number, act: () => T): T
  /** An idempotency key for the effects of a step: the same in every attempt of the job. */
  stepKey(name: string): string
  /** Deletes a step, so that it can run again. */
  forgetStep(name: string): void
  /** Lets the job sleep: a step that stores when it wakes up, and a snooze until then. No slot is held meanwhile. */
  sleep(name: string, duration: Duration): void

  /** The content of a file below a directory that jobq.toml grants. */
  readFile(path: string): Uint8Array
  readFile(path: string, encoding: 'utf8'): string
  /** Creates or replaces a file. */
  writeFile(path: string, data: string | Uint8Array): void
  /** The names in a directory, sorted. */
  readDir(path: string): string[]
}

export type Level = 'debug' | 'info' | 'warn' | 'error'
export type Log = Record<Level, (...values: unknown[]) => void>

/** Members that are left out take the defaults of the job type. */
export interface FollowUp {
  jobType: string
  payload: unknown
  priority?: number
  delayMs?: Duration
  maxAttempts?: number
  /** At most one unfinished job of its type may have this key. */
  uniqueKey?: string
  options?: FollowUpOptions
}

/** Further options of a follow-up job, as in a line of `jobq enqueue --bulk`. Durations are text, such as `'10m'`. */
export interface FollowUpOptions {
  /** Time limit of one attempt. */
  timeout?: string
  /** Groups take turns, and each has limits of its own. */
  group?: string
  /** Names with values, by which the job can be found. */
  tags?: Record<string, string>
  /** Cancel the job if its first attempt hasn't started this long after it is due. */
  start_within?: string
  /** Take the place of a waiting job that has the key, or wait for the end of a running one. */
  replace?: boolean
  /** With `replace`: start at the latest this long after the job was first enqueued. */
  max_wait?: string
  /** Hold the key for this long, even if the job completes before. */
  unique_for?: string
  /** Ids of jobs that must have completed before it starts. */
  after?: string[]
  /** Ids of jobs that must have ended before it starts. */
  after_settled?: string[]
  /** Options of later versions. */
  [name: string]: unknown
}

/** Requests like those of `fetch`, without promises. Any status is a response. What fails throws an HttpError. */
export interface Http {
  fetch(url: string | URL, init?: RequestOptions & { method?: string }): Response
  get(url: string | URL, init?: RequestOptions): Response
  head(url: string | URL, init?: RequestOptions): Response
  post(url: string | URL, init?: RequestOptions): Response
  put(url: string | URL, init?: RequestOptions): Response
  patch(url: string | URL, init?: RequestOptions): Response
  delete(url: string | URL, init?: RequestOptions): Response
}

export interface RequestOptions {
  headers?: Headers | Record<string, string> | [string, string][]
  body?: string | URLSearchParams | ArrayBuffer | ArrayBufferView
  /** A body as JSON, with its content type. */
  json?: unknown
  /** By default up to 5 redirects are followed, each only if it is granted. */
  redirect?: 'follow' | 'manual' | 'error'
  /** Milliseconds for the whole exchange. By default what is left of the attempt. */
  timeout?: number
}

export class Response {
  readonly status: number
  /** Whether the status is 200 to 299. */
  readonly ok: boolean
  readonly headers: Headers
  /** Where it came from, after all redirects. */
  readonly url: string
  readonly redirected: boolean
  /** What `Retry-After` asks for, in milliseconds. */
  readonly retryAfter: number | undefined
  /**
   * Returns the response if its status is 200 to 299, and throws otherwise. Uncaught, 408, 425, 429 and 5xx are a retry, after
   * `Retry-After` if the response has it, and any other status is fatal.
   */
  orThrow(): this
  text(): string
  // biome-ignore lint: as that of `fetch`
  json(): any
  bytes(): Uint8Array
  arrayBuffer(): ArrayBuffer
}

export class Headers {
  constructor(init?: Headers | Record<string, string> | [string, string][])
  append(name: string, value: string): void
  delete(name: string): void
  get(name: string): string | null
  getSetCookie(): string[]
  has(name: string): boolean
  set(name: string, value: string): void
  forEach(act: (value: string, name: string, headers: Headers) => void): void
  keys(): IterableIterator<string>
  values(): IterableIterator<string>
  entries(): IterableIterator<[string, string]>
  [Symbol.iterator](): IterableIterator<[string, string]>
}

/**
 * A request that failed, or a response that isn't the expected one. Uncaught, `timed-out`, `connect`, `tls`, `broken` and `json`
 * are a retry, `denied`, `invalid` and `too-large` are fatal, and `status` depends on the status.
 */
export class HttpError extends Error {
  readonly kind: 'denied' | 'invalid' | 'timed-out' | 'too-large' | 'connect' | 'tls' | 'broken' | 'status' | 'json'
  /** Of the kind `status`. */
  readonly status?: number
  readonly retryAfter?: number
}

/** A step that could not begin or be stored. Uncaught, it is fatal, except for `lease-lost`. */
export class StepError extends Error {
  readonly kind: 'too-large' | 'too-many' | 'duplicate' | 'lease-lost' | 'invalid' | 'interrupted'
}
