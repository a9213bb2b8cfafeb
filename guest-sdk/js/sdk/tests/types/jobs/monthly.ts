// A workflow.

import type { Context, FinishedJob, JobId } from 'jobq-sdk'

import type { Same } from '../same.js'

export async function handle(_: {}, ctx: Context) {
  ctx.enqueue('cleanup')
  ctx.enqueue('acme.report', [1], { in: '1h' })
  // @ts-expect-error There is no such type.
  ctx.enqueue('invoce', { order: 1 })
  // @ts-expect-error `days` is a number.
  ctx.enqueue('cleanup', { days: '1' })
  // @ts-expect-error The payload is required.
  ctx.enqueue('invoice')
  // @ts-expect-error There is no such option.
  ctx.enqueue('cleanup', {}, { prio: 1 })

  const ids = await ctx.step('invoices', () => [1, 2].map((order) => ctx.enqueue('invoice', { order })))
  const [{ result }] = await ctx.waitForJobs('sent', ids)
  true satisfies Same<typeof result, { total: number; sentAt: string } | null>
  // @ts-expect-error The job may be dead.
  result.total
  // @ts-expect-error A Date is stored as a string.
  result?.sentAt.getTime()
  // @ts-expect-error The result has no such member.
  result?.totl

  const nested = await ctx.step('nested', async () => ({ id: ctx.enqueue('invoice', { order: 3 }) }))
  const [other] = await ctx.waitForJobs('also sent', [nested.id])
  true satisfies Same<typeof other.result, typeof result>

  const [mixed] = await ctx.waitForJobs('mixed', ['a' as JobId<{ a: 1 }>, 'b' as JobId<{ b: 1 }>])
  true satisfies Same<typeof mixed.result, { a: 1 } | { b: 1 } | null>

  const plain: string[] = ids
  const counted: FinishedJob<number>[] = await ctx.waitForJobs<number>('counted', plain)

  const value = await ctx.step('value', async () => ({ at: [new Date()], id: 1n }))
  true satisfies Same<typeof value, { at: string[]; id: number | bigint }>
  const nothing = await ctx.stepOnce('tried', () => {}, { tries: 2 })
  true satisfies Same<typeof nothing, null>
  const isPatched: boolean = await ctx.patched('tries')
  const { by } = await ctx.waitForSignal<{ by: string }>('approved', { timeout: '3d' })
  return by
}
