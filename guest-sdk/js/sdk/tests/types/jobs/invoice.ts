import { type Context, fatal, retryAfter } from 'jobq-sdk'

export interface Invoice {
  order: number
  note?: string
}

export async function handle(payload: Invoice, ctx: Context) {
  if (ctx.signal.aborted) throw retryAfter('busy', '1m')
  if (payload.order < 0) return fatal('no such order')
  ctx.log.warn('order', payload.order)
  return { total: 12, sentAt: new Date() }
}
