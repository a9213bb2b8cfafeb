// Enqueues its own type.

import type { Context } from 'jobq-sdk'

export async function handle({ depth }: { depth: number }, ctx: Context) {
  if (depth === 0) return { pages: 1 }
  ctx.enqueue('crawl', { depth: depth - 1 })
  // @ts-expect-error The payload is checked here too.
  ctx.enqueue('crawl', { depth: 'deep' })
  const next = await ctx.step('next', () => ctx.enqueue('crawl', { depth: depth - 1 }))
  return { pages: 1, next }
}
