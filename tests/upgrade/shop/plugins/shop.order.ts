import type { Context } from 'jobq'

export async function handle(_: unknown, ctx: Context) {
  const ran: string[] = []
  let failure
  try {
    await ctx.step('card', () => {
      ran.push('card')
      throw new RangeError('declined')
    })
  } catch (error) {
    failure = String(error)
  }
  await ctx.step('invoice', () => ran.push('invoice'))
  const paid = await Promise.race([ctx.waitForSignal('paid'), ctx.waitForSignal('withdrawn')])
  return { ran, failure, paid, hasSecret: process.env.API_KEY === 'correct-horse' }
}
