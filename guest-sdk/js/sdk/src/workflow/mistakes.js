// The errors for code that breaks the rules of a workflow. Each names the problem and the remedy.

const MAX_FRAMES = 5

/** @param {string[]} frames */
const showFrames = (frames) => ['', ...frames.slice(0, MAX_FRAMES)].join('\n')

/**
 * @param {string} pending
 * @param {string | undefined} latest the step or wait whose outcome the handler got last
 * @param {string[]} frames
 */
export function resumedBeside(pending, latest, frames) {
  const moment = latest === undefined ? 'before its first outcome' : `after \`${latest}\``
  return (
    `I/O or a timer outside steps resumed the handler while \`${pending}\` was pending, ${moment}; steps and waits ` +
    `race only with each other, even after they have lost, so move that code into a step${showFrames(frames)}`
  )
}

/** @type {(pending: string, frames: string[]) => string} */
export const timerBeside = (pending, frames) =>
  `a timer that the handler set outside steps was pending together with \`${pending}\`; timers aren't durable, so ` +
  `move that code into a step, or use a durable \`sleep\`${showFrames(frames)}`

/** @type {(name: string, moment: string) => string} */
export const notAwaited = (name, moment) =>
  `\`${name}\` wasn't awaited before ${moment}; write \`await\`, or combine it with \`Promise.all\` or \`Promise.race\``

/** @type {(name: string, moment: string) => string} */
export const abandoned = (name, moment) =>
  `step \`${name}\` hadn't begun when ${moment}; await the function that calls it, and use \`for … of\` or ` +
  '`Promise.all` instead of `forEach(async …)`'

/** @type {(job: import('../handler/types.js').FinishedJob, wait: string) => string} */
export const uncheckedResult = ({ id, status, error }, wait) =>
  `the handler used the result of job ${id}, which is ${status} and has none; check its \`status\` first, or retry ` +
  `that job, and then this one with \`--from ${wait}\`${error ? `. Its error: ${error}` : ''}`

/** @type {(name: unknown) => string} */
export const invalidName = (name) => `the name of a step, wait or patch is not a well-formed string: ${String(name)}`

/** @type {(name: string) => string} */
export const duplicate = (name) =>
  `duplicate step: \`${name}\` was used twice in this attempt; give each step and wait its own name`

/** @type {(name: string) => string} */
export const repeatedWait = (name) =>
  `duplicate wait: \`${name}\` was used twice in this attempt; keep the first wait's promise in a variable, and ` +
  'pass it to each race'

/** @type {(name: string) => string} */
export const noWork = (name) => `step \`${name}\` needs a function: write \`step(name, () => …)\``

/** @type {(name: string) => string} */
export const invalidOptions = (name) =>
  `step \`${name}\` has invalid options: write \`{ tries: 3 }\`, with an integer of at least 1`

/** @type {(name: string, step: string) => string} */
export const waitInStep = (name, step) =>
  `the wait \`${name}\` is inside step \`${step}\`, which would run again; move it out`

/** @type {(name: string, error: any) => string} */
export const unstorable = (name, error) => `step \`${name}\` has run, but its value can't be stored: ${error?.message}`

/** @type {(name: string, step: string) => string} */
export const outlived = (name, step) =>
  `\`${name}\` was called in step \`${step}\`, which has ended; await everything that the step starts, and wrap a ` +
  'callback that it merely triggers in `AsyncResource.bind`'

/** @type {(step: string) => string} */
export const enqueuedLate = (step) =>
  `step \`${step}\` enqueued a job after it had ended; await everything that the step starts`

/** @type {(step: string) => string} */
export const enqueuedBeside = (step) =>
  `a job was enqueued outside step \`${step}\` while it was running; enqueue it before or after the step, or wrap ` +
  "the step's callback in `AsyncResource.bind`"

/** @type {(step: string) => string} */
export const failedLate = (step) =>
  `step \`${step}\` was stored before work that it had started failed; await everything that the step starts, and ` +
  `run it again with \`jobq retry ID --from ${step}\``
