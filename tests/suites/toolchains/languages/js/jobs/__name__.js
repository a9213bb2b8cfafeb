// Does what no handler should, and what the template's does not:
// {"do": DEED, "type", "url", "id", "ms"}, where DEED is one of the cases in `handle`.

import { ensureOk, fatal, retryAfter, SignalTimeout, StepFailed } from 'jobq-sdk'

export async function handle(payload, ctx) {
  switch (payload.do) {
    case 'panic':
      throw new Error('hostile to the end')
    case 'throw':
      throw 'a mere text'
    case 'loop':
      for (;;);
    case 'hog':
      for (const hoard = []; ;) hoard.push(new Uint8Array(1 << 20).fill(1))
    case 'follow':
      return { id: ctx.enqueue(payload.type, { n: 21 }) }
    case 'random':
      return { random: [Math.random(), crypto.randomUUID(), crypto.getRandomValues(new Uint32Array(1))[0]] }
    case 'fetch': {
      const headers = { 'Content-Type': 'application/json' }
      const body = JSON.stringify({ from: ctx.env.SENDER })
      const response = await ensureOk(fetch(payload.url, { method: 'POST', headers, body }))
      return { status: response.status, body: await response.json(), type: response.headers.get('content-type') }
    }
    case 'steps': {
      await ctx.step('mail', () => ctx.enqueue(payload.type, { n: 1234 }))
      const at = await ctx.step('at', () => ctx.attempt)
      await ctx.sleep('nap', '100ms')
      if (ctx.attempt === 1) throw retryAfter('once more', '0s')
      return { at, key: ctx.stepKey('at') }
    }
    case 'swallow_sleep':
      try {
        await ctx.sleep('grace', '30d')
      } catch {}
      return { slept: true }
    case 'failed_step':
      try {
        await ctx.step('doomed', async () => {
          await null
          ctx.enqueue(payload.type, { n: 21 })
          throw new Error('the step fails')
        })
      } catch {}
      return { ignored: true }
    case 'caught_failure':
      return pay(ctx)
    case 'race': {
      const approval = ctx.waitForSignal('approve')
      const winner = await Promise.race([
        approval.then((value) => ({ first: 'approve', value })),
        ctx.waitForSignal('reject').then((value) => ({ first: 'reject', value })),
        ctx.sleep('deadline', payload.ms).then(() => ({ first: 'deadline', value: null })),
      ])
      if (winner.first === 'reject') await approval
      return winner
    }
    case 'signal':
      return { signal: await ctx.waitForSignal('go') }
    case 'signal_timeout':
      return ctx
        .waitForSignal('go', { timeout: '100ms' })
        .catch((error) => ({ timed_out: error instanceof SignalTimeout && error.signal === 'go' }))
    case 'uncaught_timeout':
      return ctx.waitForSignal('go', { timeout: 100 })
    case 'children': {
      const ids = await ctx.step('spawn', () => Promise.all([21, -1].map((n) => ctx.enqueue(payload.type, { n }))))
      return { jobs: await ctx.waitForJobs('children', ids) }
    }
    case 'foreign':
      return ctx.waitForJobs('foreign', [payload.id])
    case 'overlapping_waits': {
      const slow = () => new Promise((resolve) => setTimeout(resolve, 50, 'done'))
      const expire = async (name) => await ctx.waitForSignal(name, { timeout: 0 })
      const parts = [ctx.stepOnce('slow', slow), expire('a'), expire('b'), ctx.waitForSignal('c', { timeout: 100 })]
      return (await Promise.allSettled(parts)).map(({ value, reason }) => value ?? reason.signal)
    }
    case 'unawaited_wait':
      ctx.waitForSignal('go', { timeout: 0 })
      return { approved: true }
    case 'wait_in_race':
      return { first: await Promise.race([ctx.step('work', () => 'done'), ctx.waitForSignal('never')]) }
  }
  throw fatal('no such deed')
}

async function pay(ctx) {
  const charge = () => {
    if (ctx.attempt === 1) throw new Error('declined')
  }
  try {
    await ctx.step('card', charge, { tries: 1 })
    return { paid: true }
  } catch (error) {
    if (!(error instanceof StepFailed)) throw error
    await ctx.step('invoice', () => true)
    await ctx.sleep('nap', '100ms')
    if (ctx.attempt === 1) throw retryAfter('once more', '0s')
    return { caught: error.message }
  }
}
