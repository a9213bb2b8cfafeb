// `node:timers/promises`.

import * as timers from '../core/timers.js'

export const setTimeout = (delay, value, options) =>
  wait((callback) => timers.setTimeout(callback, delay), timers.clearTimeout, value, options)

export const setImmediate = (value, options) => wait(timers.setImmediate, timers.clearImmediate, value, options)

export async function* setInterval(delay, value, options) {
  for (;;) yield await setTimeout(delay, value, options)
}

export const scheduler = { wait: (delay, options) => setTimeout(delay, undefined, options), yield: () => setImmediate() }

function wait(schedule, cancel, value, { signal, ref = true } = {}) {
  return new Promise((resolve, reject) => {
    const timer = schedule(() => {
      signal?.removeEventListener('abort', abort)
      resolve(value)
    })
    function abort() {
      cancel(timer)
      const error = new Error('The operation was aborted', { cause: signal.reason })
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }))
    }
    if (!ref) timer.unref()
    if (signal?.aborted) abort()
    else signal?.addEventListener('abort', abort)
  })
}
