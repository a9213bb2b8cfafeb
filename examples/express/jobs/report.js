// Runs in the sandbox, which is the default.

import { fatal } from 'jobq-sdk'

export async function handle({ month }, ctx) {
  const ids = await ctx.step('count', () => [ctx.enqueue('count_sales', { month })])
  const [counted] = await ctx.waitForJobs('counted', ids)
  if (counted.status !== 'completed') throw fatal(`there is no report: ${counted.error}`)

  const { count, total } = counted.result
  return { total, text: `${count} sales in ${month}, for a total of ${total}` }
}
