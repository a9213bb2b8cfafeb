// A script is a single file, so the runner appends this one to `workflow.js`.

import { SignalTimeout, StepFailed, fatal, retryAfter, snooze } from 'jobq'

export function handle(payload, ctx) {
  const stepOnce = (name, work) => ctx.stepOnce(name, work)
  const log = (line) => ctx.log.info(line)
  return runWorkflow(payload, ctx, { SignalTimeout, StepFailed, fatal, retryAfter, snooze, stepOnce, log })
}
