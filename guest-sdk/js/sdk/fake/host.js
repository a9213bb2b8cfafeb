// One attempt against a fake host.

import { setImmediate } from 'node:timers/promises'
import { parsePayload, serializeResult, thrownAnswer } from '../attempt/answers.js'
import { createContext, startContext } from '../attempt/context.js'
import { parseJson, stringifyJson } from '../attempt/json.js'
import { Steps } from '../attempt/steps.js'
import { FakeEvents } from './events.js'
import { collectGarbage } from './garbage.js'
import { FakeHttp } from './http.js'
import { FakeStore } from './steps.js'

const STORE_FUNCTIONS = ['history', 'start', 'end', 'retry', 'forget', 'first', 'enqueueIn']

/** Node doesn't say which work belongs to a handler, so only steps keep a job from being suspended. */
const LOOP = {
  isBusy: () => false,
  watchTimers: () => () => false,
  nextTask: setImmediate,
  delay(ms, callback) {
    const timer = setTimeout(callback, ms)
    return () => clearTimeout(timer)
  },
  collectGarbage,
}

/** Unwinds a handler whose attempt is over. The real host stops it instead. */
class AttemptEnded extends Error {}

export class FakeHost {
  #events
  #http
  #store
  #steps
  /** The outcome, once a sleep, a wait or a crash has ended the attempt. */
  #ending

  /** @param earlier the host of the previous attempt, if any */
  constructor(options, earlier) {
    const { after, attempt = (after?.attempt ?? 0) + 1 } = options
    const records = { lines: [], shown: [] }
    this.#http = new FakeHttp(options.http)
    this.#events = new FakeEvents(options, earlier?.#events)
    const earlierSteps = after?.steps ?? options.steps ?? {}
    this.#store = new FakeStore(options, earlierSteps, earlier?.#store, this.#events, (outcome) => this.#end(outcome))
    const imports = this.#imports(options, records)
    this.#steps = new Steps(imports, LOOP)
    this.context = Object.assign(createContext(imports, this.#steps), records, {
      followUps: this.#store.followUps,
      requests: this.#http.requests,
      steps: this.#store.steps,
      unusedResponses: () => this.#http.unusedResponses(),
    })
    Object.defineProperty(this.context, 'followUpIds', { get: () => this.#store.followUpIds() })
    const { jobId: id = '0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10', jobType = 'test', maxAttempts = 3 } = options
    startContext(this.context, { id, jobType, attempt, maxAttempts })
  }

  async fetch(input, init) {
    this.#checkAlive()
    return this.#http.fetch(input, init)
  }

  /** Runs a handler, and resolves to its outcome. */
  async run(handle, payload) {
    const outcome = await this.#call(handle, payload)
      .catch((error) => this.#fail(error))
      .catch(thrownAnswer)
    if (this.#http.unexpected !== undefined) throw this.#http.unexpected
    const final = this.#ending ?? outcome
    if (final.tag !== 'completed') this.#store.rollBack()
    return final
  }

  async #call(handle, payload) {
    const result = await handle(parsePayload(stringifyJson(payload)), this.context)
    this.#steps.returned()
    // Lets work finish that the handler didn't wait for.
    do await setImmediate()
    while (this.#steps.hasUnsettled())
    this.#steps.checkSettled()
    const json = serializeResult(result)
    return { tag: 'completed', val: json === '' ? undefined : parseJson(json) }
  }

  async #fail(error) {
    await this.#steps.close()
    throw this.#steps.fail(error)
  }

  #imports(options, { lines, shown }) {
    const started = new Date()
    const time = (date = started) => BigInt(date.getTime())
    const store = this.#store
    const effects = {
      write: (level, message) => void lines.push(`${level}: ${message}`),
      progress: (percent, message) => void shown.push([percent, message]),
      ...Object.fromEntries(STORE_FUNCTIONS.map((name) => [name, store[name].bind(store)])),
    }
    return {
      ...Object.fromEntries(Object.entries(effects).map(([name, effect]) => [name, this.#whileAlive(effect)])),
      getEnvironment: () => Object.entries(options.env ?? {}),
      remainingMs: () => options.remainingMs ?? 30_000,
      isCancelled: () => options.isCancelled ?? false,
      enqueuedAtMs: () => time(options.enqueuedAt),
      scheduledAtMs: () => time(options.scheduledAt),
      startedAtMs: () => time(options.startedAt),
      timeoutMs: () => options.timeoutMs ?? 30_000,
      memoryLimit: () => options.memoryLimit ?? 128 << 20,
      fuelLimit: () => options.fuelLimit ?? null,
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

  #end(outcome) {
    this.#ending ??= outcome
    throw new AttemptEnded()
  }
}
