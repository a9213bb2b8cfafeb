// Tries to fill the queue with copies of itself. It catches the refusal, because a failed attempt enqueues nothing.
export function handle(payload, ctx) {
  try {
    while (true) ctx.enqueue(ctx.jobType)
  } catch (error) {
    return error.message
  }
}
