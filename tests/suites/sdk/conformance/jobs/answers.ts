import { type Context, fatal, retry, retryAfter, snooze } from 'jobq-sdk'

export function handle(payload: { do: string }, ctx: Context) {
  switch (payload.do) {
    case 'fatal':
      throw fatal('no such order')
    case 'retry':
      if (ctx.attempt === 1) throw retry('not yet')
      return 'second attempt'
    case 'retry_after':
      throw retryAfter('busy', '12h')
    case 'snooze':
      throw snooze('12h')
    case 'crash':
      throw new RangeError('a bug')
    case 'unstorable':
      return { items: [1, Number.NaN] }
    case 'bad_option':
      return ctx.enqueue('answers', {}, { priority: 40_000 })
  }
}
