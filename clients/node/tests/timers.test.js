// A race with a timer has the same winner in every attempt, however long the work outside steps takes.

import assert from 'node:assert/strict'
import { AsyncResource } from 'node:async_hooks'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { afterEach, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { MAX_TIMERS } from '../src/worker/timers.js'
import { waitUntil } from './daemon.js'
import { client, ended, signal, start } from './workers.js'

const DAY_MS = 86_400_000

/** @type {NodeJS.Timeout[]} */
const timeouts = []

// A timer that has lost would keep the process alive.
afterEach(() => timeouts.forEach((timeout) => clearTimeout(timeout)))

/** @param {number} ms */
const timer = (ms) => new Promise((resolve) => timeouts.push(setTimeout(resolve, ms, 'expired')))

/**
 * Runs `decide` in two attempts, sending the `late` signals between them. Returns both results. If the second attempt
 * fails, its result is the error.
 * @param {import('node:test').TestContext} t
 * @param {string[]} late
 * @param {(job: any, isReplay: boolean, request: (until?: Promise<unknown>) => Promise<unknown>) => Promise<unknown>} decide
 *   `request` makes an HTTP request, which is answered after `until`.
 */
async function decideTwice(t, late, decide) {
  /** @type {unknown[]} */
  const gates = []
  const server = createServer(async (request, response) => {
    await gates[Number(request.url?.slice(1))]
    response.setHeader('connection', 'close').end()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close().closeAllConnections())
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address())
  /** @param {Promise<unknown>} [until] */
  const request = (until) => fetch(`http://127.0.0.1:${port}/${gates.push(until) - 1}`)

  /** @type {unknown[]} */
  const decisions = []
  start(t, async (job) => {
    decisions.push(await decide(job, decisions.length > 0, request))
    await job.waitForSignal('end')
  })
  const { id } = await client.enqueue('work', {}, { maxAttempts: 1 })
  await waitUntil('the job is suspended', async () => decisions.length > 0 && (await client.get(id)).status === 'pending')
  for (const name of [...late, 'end']) await client.sendSignal(id, name, 'too late')
  const { status, error } = await ended(id)
  return [decisions[0], status === 'completed' ? decisions.at(-1) : error]
}

test('a timer stays the winner if another branch reaches its step later', async (t) => {
  const decisions = await decideTwice(t, ['approve'], async (job, isReplay, request) => {
    const reached = signal()
    const set = signal()
    async function notify() {
      await request(isReplay ? set.promise : undefined)
      reached.resolve()
      await job.step('notify', () => {})
    }
    async function approve() {
      await request(isReplay ? undefined : reached.promise)
      set.resolve()
      return Promise.race([timer(20), job.waitForSignal('approve')])
    }
    const [, decision] = await Promise.all([notify(), approve()])
    return decision
  })
  assert.deepEqual(decisions, ['expired', 'expired'])
})

for (const isTimerFirst of [true, false]) {
  test(`branches that set a timer ${isTimerFirst ? 'before' : 'after'} a wait can overtake each other`, async (t) => {
    const [short, long] = ['short', 'long'].map((ending) => `a-long-name-that-ends-with-${ending}`)
    const decisions = await decideTwice(t, [], async (job, isReplay, request) => {
      const set = signal()
      /** @type {(name: string, ms: number, isSlow: boolean) => Promise<string>} */
      async function ask(name, ms, isSlow) {
        await request(isSlow ? set.promise : undefined)
        set.resolve()
        await Promise.race(isTimerFirst ? [timer(ms), job.waitForSignal(name)] : [job.waitForSignal(name), timer(ms)])
        return name
      }
      return Promise.race([ask(short, 20, isReplay), ask(long, DAY_MS, !isReplay)])
    })
    assert.deepEqual(decisions, [short, short])
  })
}

for (const isCachedFirst of [true, false]) {
  test(`a timer stays the winner if only the ${isCachedFirst ? 'replay' : 'first attempt'} makes a request`, async (t) => {
    const decisions = await decideTwice(t, ['approve'], async (job, isReplay, request) => {
      async function approve() {
        if (isReplay === isCachedFirst) await request()
        return job.waitForSignal('approve')
      }
      return Promise.race([timer(500), approve()])
    })
    assert.deepEqual(decisions, ['expired', 'expired'])
  })
}

test('a timer around a request stays the winner if earlier branches have overtaken each other', async (t) => {
  const decisions = await decideTwice(t, ['approve'], async (job, isReplay, request) => {
    const reached = signal()
    /** @type {(name: string, isSlow: boolean) => Promise<void>} */
    async function prepare(name, isSlow) {
      await request(isSlow ? reached.promise : undefined)
      reached.resolve()
      await job.step(name, () => {})
    }
    await Promise.all([prepare('a', isReplay), prepare('b', !isReplay)])
    return Promise.race([timer(500), request().then(() => job.waitForSignal('approve'))])
  })
  assert.deepEqual(decisions, ['expired', 'expired'])
})

test('a timer that follows another stays the winner if the earlier loser reaches its wait sooner', async (t) => {
  const decisions = await decideTwice(t, ['first', 'second'], async (job, isReplay, request) => {
    const expired = signal()
    await Promise.race([timer(500), request(isReplay ? undefined : expired.promise).then(() => job.waitForSignal('first'))])
    expired.resolve()
    return Promise.race([timer(500), request().then(() => job.waitForSignal('second'))])
  })
  assert.deepEqual(decisions, ['expired', 'expired'])
})

test('a timer is not named after the step of a branch that wakes with it in only one attempt', async (t) => {
  const decisions = await decideTwice(t, ['approve'], async (job, isReplay, request) => {
    const settings = request()
    const asked = signal()
    async function ask() {
      await request()
      asked.resolve()
      return job.waitForSignal('approve')
    }
    async function approve() {
      await settings
      return Promise.race([timer(500), ask()])
    }
    async function notify() {
      await (isReplay ? request(asked.promise) : settings)
      await job.step('notify', () => {})
    }
    const [decision] = await Promise.all([approve(), notify()])
    return decision
  })
  assert.deepEqual(decisions, ['expired', 'expired'])
})

/** Resolves after `ms`, unseen by the worker, like a query on a pooled connection. */
const unseen = AsyncResource.bind((/** @type {number} */ ms) => sleep(ms))

const never = new Promise(() => {})

/** @type {Record<string, (work: Promise<unknown>, ms: number) => Promise<unknown>>} */
const limits = {
  'a race': (work, ms) => Promise.race([work, timer(ms)]),
  'a wrapper': (work, ms) =>
    new Promise((resolve, reject) => {
      timer(ms).then(resolve)
      work.then(resolve, reject)
    }),
}

/**
 * Races a step against a timer. Only the replay calls `delay` first, and only its timer is short.
 * @param {import('node:test').TestContext} t
 * @param {string} limit
 * @param {(request: (until?: Promise<unknown>) => Promise<unknown>) => Promise<unknown>} delay
 */
function chargeTwice(t, limit, delay) {
  return decideTwice(t, [], (job, isReplay, request) => {
    async function charge() {
      if (isReplay) await delay(request)
      return job.step('charge', () => 'charged')
    }
    return limits[limit](charge(), isReplay ? 300 : DAY_MS)
  })
}

for (const limit of Object.keys(limits)) {
  test(`the timer of ${limit} stays the loser if a request is slower in the replay`, async (t) => {
    assert.deepEqual(await chargeTwice(t, limit, (request) => request(unseen(600))), ['charged', 'charged'])
  })

  test(`the timer of ${limit} stays the loser if only the replay backs off`, async (t) => {
    const decisions = await chargeTwice(t, limit, async () => {
      await unseen(0)
      for (let tries = 0; tries < 12; tries++) await timer(50)
    })
    assert.deepEqual(decisions, ['charged', 'charged'])
  })

  test(`a replay fails instead of letting the timer of ${limit} win`, async (t) => {
    const [, error] = await chargeTwice(t, limit, (request) => request(never).catch(() => never))
    assert.match(String(error), /a timer expired before the handler had reached step `charge`/)
  })
}

test('the timer of a race stays the loser if work that the worker cannot see is slower in the replay', async (t) => {
  assert.deepEqual(await chargeTwice(t, 'a race', () => unseen(600)), ['charged', 'charged'])
})

test('a timer still ends a request that hangs only in the replay', async (t) => {
  const decisions = await decideTwice(t, [], async (job, isReplay, request) => {
    const aborted = signal()
    if (isReplay) await limits['a wrapper'](request(aborted.promise), 20)
    aborted.resolve()
    return job.step('charge', () => 'charged')
  })
  assert.deepEqual(decisions, ['charged', 'charged'])
})

test('the work after the last stored step gets the full timeout', async (t) => {
  const decisions = await decideTwice(t, [], (job, isReplay, request) => {
    async function charge() {
      await request(isReplay ? unseen(2100) : undefined)
      const receipt = await job.step('charge', () => 'charged')
      await unseen(20)
      return receipt
    }
    return Promise.race([charge(), timer(isReplay ? 2000 : DAY_MS)])
  })
  assert.deepEqual(decisions, ['charged', 'charged'])
})

test('a held abort signal still fires after its listener is gone', async (t) => {
  const decisions = await decideTwice(t, [], async (job, isReplay, request) => {
    const deadline = AbortSignal.timeout(isReplay ? 20 : DAY_MS)
    const listener = () => {}
    deadline.addEventListener('abort', listener)
    await request(unseen(100))
    deadline.removeEventListener('abort', listener)
    await job.step('charge', () => {})
    if (isReplay) await waitUntil('the signal is aborted', async () => deadline.aborted)
    return deadline.aborted
  })
  assert.deepEqual(decisions, [false, true])
})

test('a timer stays the winner against a step after sleeps have reached their storage limit', async (t) => {
  const decisions = await decideTwice(t, [], async (job) => {
    const decided = signal()
    const charging = job.step('charge', () => decided.promise.then(() => 'charged'))
    for (let sleeps = 0; sleeps < MAX_TIMERS; sleeps++) await timer(1)
    const decision = await Promise.race([charging, timer(20)])
    decided.resolve()
    await charging
    return decision
  })
  assert.deepEqual(decisions, ['expired', 'expired'])
})

test('a replay does not wait for every stored timer that it does not set', async (t) => {
  const decisions = await decideTwice(t, [], (job, isReplay) => {
    async function work() {
      for (let item = 0; item < 60; item++) {
        const beaten = signal()
        const working = job.step(`item-${item}`, () => beaten.promise)
        if (!isReplay) await timer(1)
        beaten.resolve()
        await working
      }
      return 'done'
    }
    return Promise.race([timer(DAY_MS), work()])
  })
  assert.deepEqual(decisions, ['done', 'done'])
})

/** @type {Record<string, (work: () => Promise<unknown>) => Promise<unknown>>} */
const earlyLimits = {
  'a race with a step': (work) => Promise.race([timer(DAY_MS), work()]),
  'a race with a branch': (work) => Promise.race([timer(DAY_MS), Promise.resolve().then(work)]),
  'a wrapper around a step': (work) =>
    new Promise((resolve, reject) => {
      timer(DAY_MS).then(resolve)
      work().then(resolve, reject)
    }),
}

for (const [name, limit] of Object.entries(earlyLimits)) {
  test(`the timer of ${name} is not mistaken for a heartbeat that the replay does not reach`, async (t) => {
    const decisions = await decideTwice(t, [], async (job, isReplay) => {
      const reserving = job.step('reserve', () => {})
      const beat = isReplay ? undefined : timer(500)
      await reserving
      return limit(() => job.step('charge', () => beat?.then(() => 'charged')))
    })
    assert.deepEqual(decisions, ['charged', 'charged'])
  })
}

test('a replay that has skipped a heartbeat still waits for a stored timeout', async (t) => {
  const decisions = await decideTwice(t, [], async (job, isReplay) => {
    const beaten = signal()
    const reserving = job.step('reserve', () => beaten.promise)
    if (!isReplay) await timer(1)
    beaten.resolve()
    await reserving

    const decided = signal()
    const charging = job.step('charge', () => decided.promise.then(() => 'charged'))
    await unseen(50)
    const decision = await Promise.race([charging, timer(20)])
    decided.resolve()
    await charging
    return decision
  })
  assert.deepEqual(decisions, ['expired', 'expired'])
})
