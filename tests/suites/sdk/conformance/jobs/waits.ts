import { type Context, SignalTimeout } from 'jobq-sdk'

export async function handle(payload: { do: string }, ctx: Context) {
  switch (payload.do) {
    case 'signal':
      return await ctx.waitForSignal('approved')
    case 'catch':
      try {
        return await ctx.waitForSignal('approved', { timeout: '50ms' })
      } catch (error) {
        if (!(error instanceof SignalTimeout)) throw error
        return error.signal
      }
    case 'uncaught':
      return await ctx.waitForSignal('approved', { timeout: '50ms' })
    case 'ask':
      ctx.enqueue('answers', { do: 'nothing' })
      return await ctx.waitForSignal('approved')
    case 'notify':
      await Promise.race([ctx.waitForSignal('approved'), ctx.waitForSignal('rejected')])
      ctx.enqueue('answers', { do: 'nothing' })
      await ctx.sleep('cool-off', '300ms')
      return 'notified'
    case 'race':
      return await Promise.race([ctx.waitForSignal('approved'), ctx.sleep('deadline', '50ms').then(() => 'deadline')])
    case 'past':
      await ctx.sleep('until', -5000)
      return 'awake'
    case 'unchecked':
    case 'checked': {
      const jobs = await ctx.waitForJobs('child', await ctx.step('enqueue', () => [ctx.enqueue('answers', { do: 'fatal' })]))
      await ctx.step('report', () => payload.do === 'checked' && jobs[0].status)
      await ctx.sleep('nap', '200ms')
      return jobs.map(({ result }) => result)
    }
    case 'children': {
      const enqueue = () => ['nothing', 'fatal', 'retry'].map((each) => ctx.enqueue('answers', { do: each }))
      const jobs = await ctx.waitForJobs('children', await ctx.step('enqueue', enqueue))
      return jobs.map(({ status, result }) => [status, result])
    }
  }
}
