import type { Context } from 'jobq-sdk'

export async function handle({ big, text }: { big: bigint; text: string }, ctx: Context) {
  const when = new Date('2030-01-02T13:00:00+01:00')
  const stored: string = await ctx.step('when', () => when)
  return { big: big + 0n, text, when, stored: stored.trim(), nothing: await ctx.step('nothing', () => {}) }
}
