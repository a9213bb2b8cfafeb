// One attempt against a fake host.

import { setImmediate } from 'node:timers/promises'
import { fatal, parsePayload, serializeResult, thrownAnswer } from '../attempt/answers.js'
import { createContext, startContext } from '../attempt/context.js'
import { parseJson, stringifyJson } from '../attempt/json.js'
import { createWorkflow } from '../attempt/steps.js'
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
  #workflow
  #loop = new NodeLoop()
  /** The outcome, once a wait, a refusal or a crash has ended the attempt. */
  #ending
  #onEnding = () => {}

  /** @param earlier the host of the previous attempt, if any */
  constructor(options, earlier) {
    const { after, attempt = (after?.attempt ?? 0) + 1, maxAttempts = 3 } = options
    const records = { lines: [], shown: [] }
    this.#http = new FakeHttp(options.http)
    this.#events = new FakeEvents(options, earlier?.#events)
    this.#followUps = new FakeFollowUps(this.#events)
    const end = (outcome) => {
      throw this.#end(outcome)
    }
    this.#store = new FakeStore({ ...options, maxAttempts }, this.#events, this.#followUps, end)
    const imports = this.#imports(options, records)
    this.#workflow = createWorkflow(imports, this.#loop)
    this.context = Object.assign(createContext(imports, this.#workflow), records, {
      followUps: this.#followUps.committed,
      requests: this.#http.requests,
      steps: this.#store.steps,
      unusedResponses: () => this.#http.unusedResponses(),
    })
    Object.defineProperty(this.context, 'followUpIds', { get: () => this.#followUps.committedIds() })
    const { jobId: id = '0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10', jobType = 'test' } = options
    startContext(this.context, { id, jobType, attempt, maxAttempts })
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
    const outcome = await Promise.race([this.#call(handle, payload).catch(thrownAnswer), ended])
    if (this.#http.unexpected !== undefined) throw this.#http.unexpected
    const final = this.#ending ?? outcome
    if (final.tag !== 'completed') this.#followUps.rollBack()
    return final
  }

  async #call(handle, payload) {
    let result
    try {
      result = await this.#loop.runHandler(async () => await handle(parsePayload(stringifyJson(payload)), this.context))
    } catch (error) {
      await this.#workflow.end(false)
      throw error
    }
    await this.#workflow.end(true)
    const json = serializeResult(result)
    // The sandbox finishes the callbacks and requests that the handler didn't wait for.
    do await setImmediate()
    while (this.#loop.isBusy())
    this.#store.checkRetraced('returned')
    return { tag: 'completed', val: json === '' ? undefined : parseJson(json) }
  }

  #imports(options, { lines, shown }) {
    const started = new Date()
    const time = (date = started) => BigInt(date.getTime())
    const store = this.#store
    const write = (level, message) => void lines.push(`${level}: ${message}`)
    const effects = {
      write,
      warn: (message) => write('warn', message),
      enqueueIn: (...args) => this.#followUps.enqueueIn(...args),
      progress: (percent, message) => void shown.push([percent, message]),
      ...Object.fromEntries(STORE_FUNCTIONS.map((name) => [name, store[name].bind(store)])),
    }
    return {
      ...Object.fromEntries(Object.entries(effects).map(([name, effect]) => [name, this.#whileAlive(effect)])),
      reach: (names) => store.reach(names),
      abort: (message) => this.#end(fatal(message)),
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

  /** Ends the attempt, and returns the error with which the handler unwinds. */
  #end(outcome) {
    this.#ending ??= outcome
    this.#onEnding(outcome)
    return new AttemptEnded(`the attempt has ended: ${outcome.tag}: ${outcome.val}`)
  }
}
