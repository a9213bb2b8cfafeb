// The thread of `Watchdog`.

import { writeSync } from 'node:fs'
import { Session } from 'node:inspector'
import { workerData } from 'node:worker_threads'

const INTERVAL = 250

const { state, jobs } = /** @type {import('./watchdog.js').Shared} */ (workerData)

let beats = 0
// Counted in intervals rather than read from a clock, so that the time of a suspended process doesn't count.
let silence = 0

setInterval(() => {
  const latest = Atomics.load(state, 0)
  silence = latest === beats ? silence + INTERVAL : 0
  beats = latest
  if (silence > Atomics.load(state, 1)) kill()
}, INTERVAL)

function kill() {
  const running = Buffer.from(jobs.slice(0, Atomics.load(state, 2)))
  try {
    // `console` would go through the blocked thread.
    writeSync(2, `a handler has hung, blocking the event loop for ${silence / 1000} s; exiting. Running: ${running}\n`)
  } finally {
    process.kill(process.pid, 'SIGKILL')
    // Process 1 of a container ignores its own SIGKILL, but the inspector can interrupt running JavaScript.
    const session = new Session()
    session.connectToMainThread()
    session.post('Runtime.evaluate', { expression: 'process.exit(1)' })
  }
}
