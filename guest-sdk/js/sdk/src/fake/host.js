// One attempt against a fake host.
// @ts-nocheck

import { setImmediate } from 'node:timers/promises'

import { JobCancelled } from '../errors.js'
import { fatal, thrownAnswer } from '../handler/answers.js'
import { Invocation } from '../handler/invocation.js'
import { decode, encode } from '../values/json.js'
import { NodeLoop } from '../workflow/node-loop.js'
import { FakeEvents } from './events.js'
import { FakeFollowUps } from './follow-ups.js'
import { FakeHttp } from './http.js'
import { FakeStore } from './steps.js'

const STORE_FUNCTIONS = ['history', 'begin', 'finish', 'fail', 'patched', 'first']

/** Unwinds a handler whose attempt is over. The real host stops it instead. */
class AttemptEnded extends Error {}

export class FakeHost {
  #events
  #http
  #store
  #followUps
  #invocation
  #loop = new NodeLoop()
  /** The outcome, once a wait, a refusal or a crash has ended the attempt. */
  #ending
  #onEnding = () => {}

  /** @param earlier the host of the previous attempt, if any */
  constructor(options, earlier) {
    const job = jobOf(options)
    const records = { lines: [], shown: [] }
    this.#http = new FakeHttp(options.http)
    this.#events = new FakeEvents(options, earlier && earlier.#events)
    this.#followUps = new FakeFollowUps(this.#events)
    const end = (outcome) => {
      throw this.#end(outcome)
    }
    const rules = { ...options, maxAttempts: job.maxAttempts }
    this.#store = new FakeStore(rules, this.#events, this.#followUps, end, earlier && earlier.#store)
    this.#invocation = new Invocation({ job, ...this.#functions(options, records) }, this.#loop)
    this.context = Object.assign(this.#invocation.context, records, {
      followUps: this.#followUps.committed,
      requests: this.#http.requests,
      steps: this.#store.steps,
      unusedResponses: () => this.#http.unusedResponses(),
    })
    Object.defineProperty(this.context, 'followUpIds', { get: () => this.#followUps.committedIds() })
  }

  /** Like a real request, this keeps the job from being suspended, and responds in a later turn of the event loop. */
  async fetch(input, init) {
    this.#checkAlive()
    const response = this.#http.fetch(input, init)
    this.#loop.requests.add(response)
    await Promise.allSettled([response, setImmediate()])
    this.#loop.requests.delete(response)
    return response
  }

  /** Runs a handler, and resolves to its outcome. */
  async run(handle, payload) {
    const ended = new Promise((resolve) => (this.#onEnding = resolve))
    const outcome = await Promise.race([this.#call(handle, encode(payload, 'payload')).catch(thrownAnswer), ended])
    if (this.#http.unexpected !== undefined) throw this.#http.unexpected
    const final = this.#ending ?? outcome
    if (final.tag !== 'completed') this.#followUps.rollBack()
    return final
  }

  async #call(handle, payload) {
    const result = await this.#invocation.run(handle, payload)
    // The sandbox finishes the callbacks and requests that the handler didn't wait for.
    do await setImmediate()
    while (this.#loop.isBusy())
    this.#store.checkRetraced('returned')
    return { tag: 'completed', val: decode(result) }
  }

  /** Returns the functions of the `Host`. */
  #functions(options, { lines, shown }) {
    const details = detailsOf(options)
    const signal = options.isCancelled ? AbortSignal.abort(new JobCancelled('cancelled')) : new AbortController().signal
    const store = this.#store
    const effects = {
      log: (level, message) => void lines.push(`${level}: ${message}`),
      withholdResult: (reason) => void lines.push(`warn: the result is withheld, because ${reason}`),
      enqueue: (step, job) => this.#followUps.enqueue(step, job),
      progress: (percent, message) => void shown.push([percent, message]),
      ...Object.fromEntries(STORE_FUNCTIONS.map((name) => [name, store[name].bind(store)])),
    }
    return {
      ...Object.fromEntries(Object.entries(effects).map(([name, effect]) => [name, this.#whileAlive(effect)])),
      reach: (names) => store.reach(names),
      abort: (message) => this.#end(fatal(message)),
      details: () => details,
      signal: () => signal,
      remainingMs: () => options.remainingMs ?? 30_000,
      isCancelled: () => signal.aborted,
    }
  }

  #whileAlive(effect) {
    return (...args) => {
      this.#checkAlive()
      return effect(...args)
    }
  }

  #checkAlive() {
    if (this.#ending !== undefined) throw new AttemptEnded()
  }

  /** Ends the attempt, and returns the error with which the handler unwinds. */
  #end(outcome) {
    this.#ending ??= outcome
    this.#onEnding(outcome)
    return new AttemptEnded(`the attempt has ended: ${outcome.tag}: ${outcome.val}`)
  }
}

function jobOf({ after, jobId = after?.jobId, jobType = after?.jobType, attempt, maxAttempts = after?.maxAttempts }) {
  return {
    id: jobId ?? '0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10',
    type: jobType ?? 'test',
    attempt: attempt ?? (after?.attempt ?? 0) + 1,
    maxAttempts: maxAttempts ?? 3,
  }
}

function detailsOf(options) {
  const now = new Date()
  return {
    enqueuedAt: options.enqueuedAt ?? now,
    scheduledAt: options.scheduledAt ?? now,
    startedAt: options.startedAt ?? now,
    timeoutMs: options.timeoutMs ?? 30_000,
    memoryLimit: options.memoryLimit ?? 128 << 20,
    fuelLimit: options.fuelLimit,
    traceparent: options.traceparent,
  }
}
