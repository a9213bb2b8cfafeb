// Runs a generated workflow with the language's own constructs, in the sandbox or in a worker.

import { SignalTimeout, StepFailed, fatal, retryAfter, snooze } from 'jobq-sdk'

// In the sandbox, each daemon's copy of this file says `old` or `new`.
const VERSION = null

/** Returns a function that runs at most `slots` tasks at once, as p-limit does. */
function limiter(slots) {
  const waiting = []
  let free = slots
  return async (task) => {
    if (free > 0) free--
    else await new Promise((resolve) => waiting.push(resolve))
    try {
      return await task()
    } finally {
      if (waiting.length > 0) waiting.shift()()
      else free++
    }
  }
}

class Declined extends Error {
  name = 'Declined'
  code = 'E51'
  status = 402
}

const delay = (ms) => new Promise((resolve) => setTimeout(resolve, ms))

/** Returns the outcome that a step has failed with, and checks rule 3. */
function failureOf(error, name) {
  const [outcome, verdict, origin] = error.message.match(/([\w-]+) (step\S+) #\d+/)
  const hasFields = error.name === 'Declined' && error.code === 'E51' && error.status === 402
  if (error.step !== name || (verdict === 'error' && origin === name && !hasFields)) return `a damaged ${outcome}`
  return outcome
}

/** Returns the path and the choices. */
export async function handle({ world, workflow, effects, delay_ms }, ctx) {
  async function ask(action, parameters = {}) {
    const body = JSON.stringify({ number: world, action, arguments: parameters })
    const response = await fetch(effects, { method: 'POST', body })
    return response.json()
  }

  const { start, is_changed } = await ask('start', { version: VERSION })
  const choices = {}

  // A scope is the handler, or a step that has a body.
  const newScope = (name) => ({ name, path: [], hasEnded: false })
  const run = (node, suffix, scope) => kinds[node.kind](node, { name: node.name + suffix, suffix, scope })

  async function haveEffect(node, step, scope) {
    const report = { scope: scope.name, path: scope.path, is_late: scope.hasEnded, choices }
    const outcome = await ask('effect', { step, attempt: ctx.attempt, start, ...report })
    if (outcome === 'crash') process.exit(70)
    await delay(node.ms)
    const [verdict] = outcome.split(' ')
    if (verdict === 'error') throw new Declined(outcome)
    if (verdict === 'fatal') throw fatal(outcome)
    if (verdict === 'retry-after') throw retryAfter(outcome, `${delay_ms}ms`)
    if (verdict === 'snooze') throw snooze(`${delay_ms}ms`)
    return { outcome, date: new Date(0) }
  }

  async function work(node, { name, suffix, scope }) {
    if (node.body === null) return haveEffect(node, name, scope)
    const inner = newScope(name)
    try {
      await run(node.body, suffix, inner)
      return await haveEffect(node, name, inner)
    } finally {
      inner.hasEnded = true
    }
  }

  const kinds = {
    async step(node, place) {
      const { name, scope } = place
      const method = node.is_once ? 'stepOnce' : 'step'
      try {
        const { outcome, date } = await ctx[method](name, () => work(node, place), { tries: node.tries ?? undefined })
        scope.path.push([name, typeof date === 'string' ? outcome : `an unstored ${outcome}`])
      } catch (error) {
        if (error instanceof StepFailed) scope.path.push([name, failureOf(error, name)])
        throw error
      }
    },

    async sleep({ ms }, { name, scope }) {
      await ctx.sleep(name, `${ms}ms`)
      scope.path.push([name, 'elapsed'])
    },

    async signal({ timeout_ms }, { name, scope }) {
      const options = timeout_ms === null ? {} : { timeout: `${timeout_ms}ms` }
      try {
        scope.path.push([name, await ctx.waitForSignal(name, options)])
      } catch (error) {
        if (!(error instanceof SignalTimeout)) throw error
        scope.path.push([name, 'timed out'])
      }
    },

    async children({ dies }, { name, scope }) {
      const ids = await ctx.step(name, () =>
        dies.map((each, index) => ctx.enqueue('child', { name, index, dies: each })),
      )
      scope.path.push([name, 'started'])
      const children = await ctx.waitForJobs(`${name}-join`, ids)
      scope.path.push([`${name}-join`, children.map(({ result, status }) => result ?? status).join(' ')])
    },

    async sequence({ parts }, { suffix, scope }) {
      for (const part of parts) await run(part, suffix, scope)
    },

    async loop({ times, body }, { suffix, scope }) {
      for (let index = 0; index < times; index++) await run(body, `${suffix}.${index}`, scope)
    },

    async try(node, { name, suffix, scope }) {
      try {
        await run(node.body, suffix, scope)
      } catch (error) {
        if (!(error instanceof StepFailed)) throw error
        scope.path.push([name, `caught ${error.step}`])
        await run(node.catch, suffix, scope)
        if (node.rethrows) throw error
      }
    },

    async all({ parts, slots }, { suffix, scope }) {
      const limit = limiter(slots ?? parts.length)
      await Promise.all(parts.map((part) => limit(() => run(part, suffix, scope))))
    },

    async race({ parts }, { name, suffix, scope }) {
      const winner = await Promise.race(parts.map((part, index) => run(part, suffix, scope).then(() => index)))
      scope.path.push([name, `won by ${winner}`])
    },

    async change(node, { suffix, scope }) {
      let isNew = is_changed
      if (isNew && node.cause === 'patched') isNew = await ctx.patched(node.name)
      choices[node.name] = isNew ? 'new' : 'old'
      await run(node[choices[node.name]], suffix, scope)
    },

    async pause({ uses, body }, { suffix, scope }) {
      await (uses === 'timer' ? delay(20) : ask('pause'))
      await run(body, suffix, scope)
    },

    async timer({ body, ms }, { name, suffix, scope }) {
      let timer
      const expiry = new Promise((resolve) => {
        timer = setTimeout(resolve, ms, 'expired')
      })
      try {
        if ((await Promise.race([run(body, suffix, scope), expiry])) === 'expired') scope.path.push([name, 'expired'])
      } finally {
        clearTimeout(timer)
      }
    },

    async unawaited({ body }, { name, suffix, scope }) {
      ctx.sleep(name, '1d')
      await run(body, suffix, scope)
    },
  }

  const handler = newScope('')
  try {
    await run(workflow, '', handler)
    return { path: handler.path, choices }
  } catch (error) {
    if (error instanceof StepFailed) ctx.log.info(JSON.stringify({ path: handler.path, choices }))
    throw error
  } finally {
    handler.hasEnded = true
  }
}
