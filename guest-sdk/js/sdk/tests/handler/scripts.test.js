// Replays the host's answers in the fake. host/worker/tests/workflow_scripts/script.rs describes the scripts.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'

import { fatal, retryAfter, SignalTimeout, snooze, StepFailed } from '../../src/index.js'
import { attempt, fake } from '../../src/testing.js'

const SCRIPTS = new URL('../../../../../tests/support/workflows.ndjson', import.meta.url)
const HOUR = 3_600_000
const THROWN = { retry_after: retryAfter('later', HOUR), snooze: snooze(HOUR), fatal: fatal('never') }

class Handler {
  answers = []
  awaited = []
  committed = []

  async perform(calls, ctx) {
    for (const call of calls) await this[call.op](call, ctx)
  }

  async step({ name, once, calls = [], children, throws }, ctx) {
    const work = async () => {
      this.answers.push(`ran ${name}`)
      await this.perform(calls, ctx)
      const ids = Array.from({ length: children }, () => ctx.enqueue('child', null))
      if (throws) throw THROWN[throws]
      return ids
    }
    try {
      const ids = await (once ? ctx.stepOnce : ctx.step)(name, work)
      this.answers.push(`${name} ok`)
      this.awaited.push(...ids)
      this.committed.push(...ids)
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error
      this.answers.push(`${name} failed`)
    }
  }

  async steps({ count, size }, ctx) {
    for (let number = 0; number < count; number++) await ctx.step(String(number), () => 'x'.repeat(size - 2))
  }

  async wait({ waits }, ctx) {
    this.answers.push(await Promise.race(waits.map(async (wait) => `${wait.name} ${await this.#outcome(wait, ctx)}`)))
  }

  async #outcome({ kind, name, ms }, ctx) {
    if (kind === 'sleep') return ctx.sleep(name, ms).then(() => 'over')
    if (kind === 'jobs') return `ended ${(await ctx.waitForJobs(name, this.awaited)).map((job) => job.status)}`
    try {
      return `got ${await ctx.waitForSignal(name, { timeout: ms })}`
    } catch (error) {
      if (!(error instanceof SignalTimeout)) throw error
      return 'timed out'
    }
  }

  enqueue(_, ctx) {
    this.awaited.push(ctx.enqueue('child', null))
  }

  async patched({ name }, ctx) {
    this.answers.push(`${name} ${await ctx.patched(name)}`)
  }

  async retire({ name }, ctx) {
    await ctx.retirePatch(name)
  }
}

function endOf({ tag, val }) {
  if (tag === 'retry' && val.includes('left its history')) return 'stuck'
  return { snooze: 'suspended', fatal: 'dead' }[tag] ?? tag
}

for (const line of readFileSync(SCRIPTS, 'utf8').trimEnd().split('\n')) {
  const script = JSON.parse(line)
  test(`the fake answers as the host does: ${script.name}`, async () => {
    const children = []
    let ctx
    for (const [number, { signals = [], cancels, crash_in, calls, answers, end }] of script.attempts.entries()) {
      ctx = fake({
        after: ctx,
        startedAt: new Date(1e12 + number * 2 * HOUR),
        signals: Object.fromEntries(signals.map((name) => [name, name])),
        jobs: Object.fromEntries(cancels ? children.map((id) => [id, { status: 'cancelled' }]) : []),
        crashIn: crash_in,
      })
      const handler = new Handler()
      const outcome = await attempt(() => handler.perform(calls, ctx), null, ctx)
      children.push(...handler.committed)
      assert.deepEqual({ number, answers: handler.answers, end: endOf(outcome) }, { number, answers, end })
    }
  })
}
