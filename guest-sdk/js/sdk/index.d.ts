// The handler API.

/** A duration: milliseconds, or text such as "90s" or "1h30m" with the units ms, s, m, h, d and w. */
export type Duration = number | string

/** An outcome other than a result. Throw it to end the attempt. */
export type Answer =
  | { tag: 'retry' | 'fatal'; val: string }
  | { tag: 'retry-after'; val: { message: string; afterMs: number } }
  | { tag: 'snooze'; val: number }

/** Fails the attempt. The job is retried after its type's backoff. */
export function retry(message: string): Answer
/** Fails the attempt. The job is retried after the given delay. */
export function retryAfter(message: string, delay: Duration): Answer
/** Fails the job without further attempts. */
export function fatal(message: string): Answer
/** Runs the job again after the given delay, without counting the attempt. */
export function snooze(delay: Duration): Answer

/** The type of the `handle` function that a script exports. The payload can be any JSON value, and isn't checked. */
export type Handler<Payload = unknown, Result = unknown> = (
  payload: Payload,
  ctx: Context,
) => Result | PromiseLike<Result>

export interface Context {
  /** The same in every attempt of a job; use it as an idempotency key. */
  readonly jobId: string
  readonly jobType: string
  /** The attempt number, starting at 1. */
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

  /** The time left before the host stops this attempt, in milliseconds. */
  remainingMs(): number
  /** Whether this job was cancelled. */
  isCancelled(): boolean
  /** Reports progress as a percentage from 0 to 100 and a short message. */
  progress(percent: number, message?: string): void
  /**
   * Enqueues a job when the current step finishes or, outside steps, when this attempt completes.
   * The payload defaults to `{}`. Returns the id. Throws an error with `tag: 'denied' | 'invalid'` if the job isn't
   * accepted.
   */
  enqueue(type: string, payload?: unknown, options?: JobOptions): string

  /**
   * Runs `work` and stores its value as JSON, or skips it if an earlier attempt has done so. Either way, it resolves to
   * the parsed JSON. If an attempt dies after the side effects of `work` but before the value is stored, the next
   * attempt runs `work` again.
   *
   * If `work` throws, the step is retried by itself after the backoff of the job's type, which is a wait like `sleep`.
   * Once `work` throws a fatal error or has used its tries, the step rejects with a StepFailed, in this and every later
   * attempt. The job is dead if the name is used twice, or the value can't be stored.
   */
  step<T>(name: string, work: Work<T>, options?: StepOptions): Promise<Stored<T>>
  /** Like `step`, but with one try by default. If a try is interrupted, for example by a crash, the job is dead. */
  stepOnce<T>(name: string, work: Work<T>, options?: StepOptions): Promise<Stored<T>>
  /** Runs a step in a loop. Its name is `name:index`. */
  stepN<T>(name: string, index: number, work: Work<T>, options?: StepOptions): Promise<Stored<T>>
  /** An idempotency key for the effects of a step: the same in every attempt of the job. */
  stepKey(name: string): string
  /**
   * Resolves to whether the job takes the new branch of a change to its workflow. That is false if earlier attempts
   * went past this place without the call. Every call with the same `id` in a job has the same answer.
   */
  patched(id: string): Promise<boolean>
  /**
   * Waits durably, without holding a slot. The first call stores the wake-up time as a step. Once nothing else can make
   * progress, the attempt ends as snoozed, so `catch` and `finally` don't run. Sleeps, waits and steps can be raced and
   * combined with each other, but not with timers or I/O. Every attempt gets the same winner. A wait can't be inside a
   * step.
   */
  sleep(name: string, duration: Duration): Promise<void>
  /**
   * Waits durably for the signal `name`, and resolves to its value. Rejects with a SignalTimeout if none has arrived
   * `timeout` after the first call; by default, there is no limit. The wait is a step with the signal's name, so later
   * attempts get the same outcome. Until there is one, the call ends the attempt as `sleep` does.
   */
  waitForSignal<T = unknown>(name: string, options?: { timeout?: Duration }): Promise<T>
  /**
   * Waits durably until these jobs have finished, and resolves to them in the order of `ids`, even if some are dead or
   * cancelled. Like `waitForSignal`, this is a step. The job is dead unless each job was created by a finished
   * step of this job, or is a dependency whose type is listed in `read_results`. At most 10,000 ids are allowed.
   */
  waitForJobs<T = unknown>(name: string, ids: readonly string[]): Promise<FinishedJob<T>[]>
}

/** The work of a step. If `earlierTries` isn't 0, its side effects may have happened. */
export type Work<T> = (earlierTries: number) => T | PromiseLike<T>

export interface StepOptions {
  /** How often the work may fail, at least 1. The default is the job's `maxAttempts`, and 1 for `stepOnce`. */
  tries?: number
}

/**
 * A value of type `T` after a round trip through JSON: a `Date` is a string, `undefined` is null, a `bigint` is a
 * number if it fits into one, and methods are gone. It is `never` if the value can't be stored.
 */
export type Stored<T> = unknown extends T ? T
  : T extends bigint ? number | bigint
  : T extends string | number | boolean | null ? T
  : T extends undefined | void ? null
  : T extends { toJSON(...key: any[]): infer Json } ? Stored<Json>
  : T extends Function | ReadonlyMap<any, any> | ReadonlySet<any> | Uint8Array | ArrayBuffer | PromiseLike<any> ? never
  : T extends { ok: boolean; status: number; statusText: string; bodyUsed: boolean }
    ? Pick<T, 'ok' | 'status' | 'statusText'>
  : T extends readonly unknown[] ? { [Index in keyof T]: Stored<T[Index]> }
  : { [Key in keyof T as StoredKey<Key, T[Key]>]: StoredProperty<T[Key]> }

type StoredKey<Key, Value> = unknown extends Value ? Key : Value extends Function ? never : Key

type StoredProperty<T> = unknown extends T ? T : T extends undefined ? undefined : Stored<T>

/** How an awaited job ended. */
export interface FinishedJob<T = unknown> {
  id: string
  status: 'completed' | 'dead' | 'cancelled'
  /** The parsed result; null if the job didn't complete or returned nothing. */
  result: T | null
  /** Why the job is dead or cancelled, if that is known. */
  error: string | null
}

export type Level = 'debug' | 'info' | 'warn' | 'error'
export type Log = Record<Level, (...values: unknown[]) => void>

/** The options of a follow-up job, as in the Node client. Omitted options default to the job type's settings. */
export interface JobOptions {
  /** Start this long after the job is committed. */
  in?: Duration
  /** Start at this time. It is converted to `in` when you call, so any time until the commit delays the job. */
  at?: Date
  /** Higher runs first: -32768 to 32767. */
  priority?: number
  maxAttempts?: number
  /** Time limit of each attempt. */
  timeout?: Duration
  /** At most one unfinished job of its type may have this key. */
  key?: string
  /** Replace a waiting job that holds the key, or run after a running one. */
  replace?: boolean
  /** With `replace`: start no later than this long after the job was first enqueued. */
  maxWait?: Duration
  /** Hold the key for this long, even if the job completes sooner. */
  uniqueFor?: Duration
  /** Groups are served round-robin, and each has its own limits. */
  group?: string
  /** Name-value pairs that you can filter jobs by. */
  tags?: Record<string, string>
  /** Cancel the job if its first attempt hasn't started this long after it is due. */
  startWithin?: Duration
  /** Ids of jobs that must have completed before it starts. */
  after?: string[]
  /** Ids of jobs that must have finished before it starts, whatever the outcome. */
  afterSettled?: string[]
  /** The trace that the job continues (W3C Trace Context). */
  traceparent?: string
}

/**
 * Resolves to the response if its status is 200 to 299, and rejects with an HttpError otherwise. Uncaught, 408, 425,
 * 429 and 5xx are retried, after `Retry-After` if the response has it, and any other status is fatal.
 */
export function ensureOk(response: Response | Promise<Response>): Promise<Response>

/**
 * What `ensureOk` rejects with, and the `cause` of the TypeError that `fetch` rejects with. Uncaught, `timed-out`,
 * `connect`, `tls` and `broken` are retried, and `denied`, `invalid` and `too-large` are fatal.
 */
export class HttpError extends Error {
  readonly kind: 'denied' | 'invalid' | 'timed-out' | 'too-large' | 'connect' | 'tls' | 'broken' | 'status'
  /** Node's code for the same failure, such as `ECONNREFUSED`, if it has one. */
  readonly code?: string
  /** The HTTP status, if `kind` is `status`. */
  readonly status?: number
  /** The `Retry-After` delay, in milliseconds. */
  readonly retryAfter?: number
}

/** A signal didn't arrive in time. Uncaught, it is fatal, because a retry would see the same timeout. */
export class SignalTimeout extends Error {
  /** The name of the signal. */
  readonly signal: string
}

/**
 * A step has failed, and won't be tried again. Every attempt gets the same error. Uncaught, it is fatal, for the job
 * and for an enclosing step. An error that has it as its `cause` isn't.
 */
export class StepFailed extends Error {
  /** The name of the step. */
  readonly step: string
  /** The name of the error that the step threw last, such as `TypeError`, `Fatal` for `fatal(…)`, or empty. */
  readonly name: string
  /** The message of that error, cut to 1 KiB. */
  readonly message: string
  /** Its `code`, if that is a string or an integer. */
  readonly code: string | number | undefined
  /** The `status` or `statusCode` of the error or of its `response`, if that is an HTTP status. */
  readonly status: number | undefined
}
