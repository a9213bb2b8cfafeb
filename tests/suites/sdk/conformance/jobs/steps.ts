import { type Context, fatal, StepFailed } from 'jobq-sdk'

function decline(): never {
  throw fatal('declined')
}

function failOnce(earlierTries: number) {
  if (earlierTries === 0) throw new Error('flaky')
  return earlierTries
}

export async function handle(payload: { do: string }, ctx: Context) {
  switch (payload.do) {
    case 'flaky':
      return await ctx.step('charge', failOnce)
    case 'catch':
      try {
        return await ctx.step('charge', decline)
      } catch (error) {
        if (!(error instanceof StepFailed)) throw error
        return [error.step, error.name, error.message]
      }
    case 'uncaught':
      return await ctx.step('charge', decline)
    case 'once':
      return await ctx.stepOnce('charge', failOnce)
    case 'duplicate':
      await ctx.step('twice', () => 1)
      return await ctx.step('twice', () => 2)
    case 'unstorable':
      return await ctx.step('number', () => Number.NaN)
    case 'concurrent': {
      const doubles = await Promise.all([0, 1, 2].map((n) => ctx.step(`double:${n}`, async () => 2 * n)))
      return [...doubles, await ctx.patched('new')]
    }
  }
}
