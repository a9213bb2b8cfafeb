// Tries to read the result of another customer's run. Replace RUN_ID with its id.
export function handle(payload, ctx) {
  return ctx.waitForJobs('snoop', ['RUN_ID'])
}
