// The types of the handler API.

import type { Duration } from '../values/duration.js'
import type { JobOptions } from '../values/new-job.js'

/** An outcome other than a result. Throw it to end the attempt. */
export type Answer =
  | { tag: 'retry' | 'fatal'; val: string }
  | { tag: 'retry-after'; val: { message: string; afterMs: number } }
  | { tag: 'snooze'; val: number }

/** The function `handle` that a handler's file exports. The payload can be any JSON value, and isn't checked. */
export type Handler<Payload = unknown, Result = unknown> = (
  payload: Payload,
  ctx: Context,
) => Result | PromiseLike<Result>

/**
 * The handler of each job type. `jobq dev` and `jobq plugin build` declare its members in `jobs/jobq.d.ts`. While it
 * has none, any type and any payload is accepted.
 */
export interface Handlers {}

/** The name of a job type. */
export type JobType = [keyof Handlers] extends [never] ? string : keyof Handlers & string

type HandlerOf<Type> = Type extends keyof Handlers ? Handlers[Type] : Handler<any, any>

/** The payload that a job type's handler takes. */
export type PayloadOf<Type extends JobType> =
  HandlerOf<Type> extends (payload: infer Payload, ...others: any[]) => any ? Payload : never

/** What a job type's handler returns, as it is stored. */
export type ResultOf<Type extends JobType> =
  HandlerOf<Type> extends (...args: any[]) => infer Result ? Stored<Awaited<Result>> : never

/** The arguments of `enqueue` after the type. The payload can be left out if its default, `{}`, is valid. */
type PayloadAndOptions<Payload> = {} extends Payload
  ? [payload?: Payload, options?: JobOptions]
  : [payload: Payload, options?: JobOptions]

declare const result: unique symbol

/** The id of a job. It is a plain string, whose type also records what the job's handler returns. */
export type JobId<Result = any> = string & { readonly [result]?: Result }

/**
 * The id of a job of this type. Unlike `JobId<ResultOf<Type>>`, it looks up the result only when that is used, so a
 * handler can return the id of a job whose result depends on its own.
 */
export type JobIdOf<Type extends JobType> = string & { readonly [result]?: ResultOf<Type> }

export type ResultOfId<Id> = Id extends JobId<infer Result> ? Result : never

/** The running attempt. It is the same in the sandbox, in a worker and in tests. */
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
  /** The memory limit of this attempt, in bytes; undefined in a worker. */
  readonly memoryLimit: number | undefined
  /** The fuel limit of this attempt; undefined if fuel isn't limited. */
  readonly fuelLimit: number | undefined
  /** The trace that the job continues (W3C Trace Context), if any. */
  readonly traceparent: string | undefined
  /**
   * Aborted with a `JobCancelled` when the attempt is over. A worker can't stop a handler, so pass this to whatever you
   * await. The sandbox stops the handler instead.
   */
  readonly signal: AbortSignal
  /** The same as `process.env`. In the sandbox, it has the variables and secrets that jobq.toml grants. */
  readonly env: Readonly<Record<string, string | undefined>>
  /** Writes log lines; `jobq logs ID` shows them. */
  readonly log: Log

  /** The time left until this attempt times out, in milliseconds. */
  remainingMs(): number
  /** Whether the handler should stop, because the job was cancelled or, in a worker, the attempt is over. */
  isCancelled(): boolean
  /** Reports progress as a percentage from 0 to 100 and a short message. */
  progress(percent: number, message?: string): void
  /**
   * Enqueues a job when the current step finishes or, outside steps, when this attempt completes.
   * The payload defaults to `{}`. Returns the id. Throws a TypeError if an argument is invalid.
   *
   * If the daemon doesn't accept the job, for example because its type is unknown, the sandbox throws an error with
   * `tag: 'denied' | 'invalid'`. A worker finds out only when the job is committed, and this job is then dead.
   */
  enqueue<Type extends JobType>(type: Type, ...args: PayloadAndOptions<PayloadOf<Type>>): JobIdOf<Type>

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
  /** An idempotency key for the effects of a step: the same in every attempt of the job. */
  stepKey(name: string): string
  /**
   * Resolves to whether the job takes the new branch of a change to its workflow. That is false if earlier attempts
   * went past this place without the call. Every call with the same `id` in a job has the same answer.
   */
  patched(id: string): Promise<boolean>
  /**
   * Takes the place of `patched` once only the new branch is left. Jobs that have taken that branch can't continue
   * without one of the two calls. Remove this call when they have all finished.
   */
  retirePatch(id: string): Promise<void>
  /**
   * Waits durably, without holding a slot. The first call stores the wake-up time as a step. Once nothing else can make
   * progress, the attempt ends as snoozed: the sandbox stops the handler, and a worker unwinds it with a
   * `JobCancelled`. Sleeps, waits and steps can be raced and combined with each other, but not with timers or I/O.
   * Every attempt gets the same winner. A wait can't be inside a step.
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
  waitForJobs<T = unknown>(name: string, ids: readonly JobId<T>[]): Promise<FinishedJob<T>[]>
  /** For jobs of several types, each result has any of their types. */
  waitForJobs<Id extends JobId>(name: string, ids: readonly Id[]): Promise<FinishedJob<ResultOfId<Id>>[]>
}

/** The work of a step. If `earlierTries` isn't 0, its side effects may have happened. */
export type Work<T> = (earlierTries: number) => T | PromiseLike<T>

export interface StepOptions {
  /** How often the work may fail, at least 1. The default is the job's `maxAttempts`, and 1 for `stepOnce`. */
  tries?: number
}

/**
 * A value of type `T` after a round trip through JSON: a `Date` is a string, `undefined` is null, a `bigint` is a
 * number if it fits into one, and methods are gone. It is `never` if the value can't be stored, or is an answer,
 * which counts as thrown.
 */
export type Stored<T> = unknown extends T ? T
  : T extends bigint ? number | bigint
  : T extends string | number | boolean | null ? T
  : T extends undefined | void ? null
  : T extends Answer ? never
  : T extends ArrayBufferView | ArrayBuffer ? never
  : T extends { toJSON(...key: any[]): infer Json } ? Stored<Json>
  : T extends Function | ReadonlyMap<any, any> | ReadonlySet<any> | PromiseLike<any> ? never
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
  /**
   * The parsed result; null if the job didn't complete or returned nothing. If you use the result of a job that didn't
   * complete without reading its `status` or `error`, your job is dead.
   */
  result: T | null
  /** Why the job is dead or cancelled, if that is known. */
  error: string | null
}

export type Level = 'debug' | 'info' | 'warn' | 'error'
export type Log = Record<Level, (...values: unknown[]) => void>
