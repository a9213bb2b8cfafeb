import type { Context } from 'jobq-sdk'

export async function handle(_: unknown, ctx: Context) {
  const ran: string[] = []
  let failure
  const charge = () => {
    ran.push('card')
    throw new RangeError('declined')
  }
  try {
    await ctx.step('card', charge, { tries: 1 })
  } catch (error) {
    failure = String(error)
  }
  await ctx.step('invoice', () => ran.push('invoice'))
  const paid = await Promise.race([ctx.waitForSignal('paid'), ctx.waitForSignal('withdrawn')])
  return { ran, failure, paid, hasSecret: process.env.API_KEY === 'correct-horse' }
}
