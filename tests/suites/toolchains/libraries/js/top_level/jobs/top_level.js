// Top-level code that would be wrong if it ran only once, when the script is loaded.

const greeting = process.env.GREETING ?? 'unset'
const loadedAt = Date.now()
const ready = new Promise((resolve) => setTimeout(resolve, 1, 'ready'))

export async function handle(_, ctx) {
  return { greeting, isFresh: loadedAt >= ctx.startedAt.getTime(), timer: await ready }
}
