import { appendFileSync } from 'node:fs'

export async function handle({ name, seconds, hasSignal }, ctx) {
  if (hasSignal) await ctx.waitForSignal('go')
  await ctx.step('effect', async () => {
    await new Promise((resolve) => setTimeout(resolve, seconds * 1000))
    appendFileSync('/effects/done', `${name}\n`)
  })
}
