// Stores every kind of outcome before it waits for `go`, and reads them all afterwards.

import { type Context, fatal, StepFailed } from 'jobq-sdk'

export async function handle(_: unknown, ctx: Context) {
  const place = () => (ctx.memoryLimit === undefined ? 'worker' : 'sandbox')
  const first = await ctx.step('first', place)
  const big = await ctx.step('big', () => 2n ** 60n + 1n)
  const isPatched = await ctx.patched('new')
  const failure = await ctx
    .step('charge', () => Promise.reject(fatal(`declined in the ${place()}`)))
    .catch((error) => (error instanceof StepFailed ? error.message : Promise.reject(error)))
  const ids = await ctx.step('child', () => [ctx.enqueue('answers', { do: 'retry' })])
  const [child] = await ctx.waitForJobs('children', ids)
  const winner = await Promise.race([ctx.waitForSignal('never'), ctx.sleep('nap', '10ms').then(() => 'nap')])
  const go = ctx.waitForSignal('go').then((signal) => signal)
  const followUp = ctx.enqueue('answers', { do: 'nothing' })
  const told = await ctx.step('tell', () => followUp)
  const signal = await go
  if (told !== followUp) throw fatal(`the follow-up job was ${told}, and is ${followUp}`)
  return [first, big, isPatched, failure, child.result, winner, signal, await ctx.step('last', place)]
}
