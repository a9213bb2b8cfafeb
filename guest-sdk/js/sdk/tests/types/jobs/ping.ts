// Enqueues `pong`, which enqueues this type.

import type { Context } from 'jobq-sdk'

export async function handle(payload: { pings: number }, ctx: Context) {
  return ctx.enqueue('pong', { pongs: payload.pings })
}
