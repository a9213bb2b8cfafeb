// Enqueues `ping`, which enqueues this type.

import type { Context } from 'jobq-sdk'

export async function handle(payload: { pongs: number }, ctx: Context) {
  return ctx.enqueue('ping', { pings: payload.pongs })
}
