// The steps and follow-up jobs of a fake host.

import { snooze } from '../attempt/answers.js'
import { parseJson, stringifyJson } from '../attempt/json.js'

const MAX_NAME_BYTES = 128
const MAX_VALUE_BYTES = 256 << 10

const stepError = (tag, val) => Object.assign(new Error(tag), { payload: { tag, val } })

/** Stores steps and follow-up jobs. Its public methods are those of wit/handler.wit. */
export class FakeStore {
  /** The jobs of finished steps, and those of the attempt itself. */
  followUps = []
  #ofAttempt = new Set()
  /** The jobs of each step that has begun in this attempt, until it finishes. */
  #begun = new Map()
  #lastId = 0
  #options
  #end

  /** @param end ends the attempt with an outcome, and doesn't return */
  constructor(options, earlierSteps, end) {
    /** For each step, its value once it has finished, and how many attempts began it without finishing. */
    this.steps = structuredClone(earlierSteps)
    this.#options = options
    this.#end = end
  }

  begin(name) {
    const bytes = Buffer.byteLength(name)
    if (bytes === 0 || bytes > MAX_NAME_BYTES) {
      throw stepError('invalid', `its name has ${bytes} bytes, not 1 to ${MAX_NAME_BYTES}`)
    }
    if (this.#begun.has(name)) throw stepError('duplicate')
    this.#begun.set(name, [])
    const { value, interrupted } = this.steps[name] ?? { interrupted: 0 }
    if (value !== undefined) return { value: Buffer.from(stringifyJson(value)), interrupted: 0 }
    this.steps[name] = { interrupted: interrupted + 1 }
    return { value: null, interrupted }
  }

  finish(name, value) {
    if (value.length > MAX_VALUE_BYTES) throw stepError('too-large', MAX_VALUE_BYTES)
    if (this.#options.crashIn === name) this.#end({ tag: 'crashed', val: `crashed before step \`${name}\` was stored` })
    this.steps[name] = { value: parseJson(Buffer.from(value).toString()), interrupted: 0 }
    this.followUps.push(...this.#begun.get(name))
    if (this.#options.crashAfter === name) {
      this.#end({ tag: 'crashed', val: `crashed after step \`${name}\` was stored` })
    }
  }

  forget(name) {
    this.#begun.delete(name)
    delete this.steps[name]
  }

  sleep(name, durationMs) {
    const now = this.#options.startedAt?.getTime() ?? Date.now()
    if (this.begin(name).value === null) this.finish(name, Buffer.from(String(now + Number(durationMs))))
    const left = this.steps[name].value - now
    if (left > 0) this.#end(snooze(left))
  }

  enqueueIn(step, { jobType, payload, priority, delayMs, maxAttempts, uniqueKey }, json) {
    const others = Object.entries(JSON.parse(json)).map(([name, value]) => [camelCase(name), value])
    const fields = Object.entries({
      in: delayMs === null ? null : Number(delayMs),
      priority,
      maxAttempts,
      key: uniqueKey,
    })
    const options = Object.fromEntries([...fields, ...others].filter(([, value]) => value !== null))
    const job = { type: jobType, payload: parseJson(payload), ...options }
    if (step === null) this.#ofAttempt.add(job)
    ;(step === null ? this.followUps : this.#begun.get(step)).push(job)
    return `follow-up ${++this.#lastId}`
  }

  /** Drops the jobs that were enqueued outside steps, as the host does unless the attempt completes. */
  rollBack() {
    this.followUps.splice(0, Infinity, ...this.followUps.filter((job) => !this.#ofAttempt.has(job)))
  }
}

const camelCase = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())
