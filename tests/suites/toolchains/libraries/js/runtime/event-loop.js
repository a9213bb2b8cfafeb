import { AsyncLocalStorage } from 'node:async_hooks'
import { setImmediate as immediate, setTimeout as delay } from 'node:timers/promises'

export async function microtask_order() {
  await immediate()
  const log = []
  const note = (label) => () => void log.push(label)
  const done = new Promise((resolve) =>
    setImmediate(() => {
      setImmediate(resolve)
      Promise.resolve().then(note('a1')).then(note('a2')).then(note('a3')).then(note('a4')).then(note('a5'))
      new Promise((resolve) => resolve(Promise.resolve())).then(note('adopted'))
      ;(async () => await null)().then(note('awaited'))
      ;(async () => Promise.resolve())().then(note('returned'))
      Promise.reject(new Error()).finally(note('finally')).catch(note('caught'))
      Promise.all([1, Promise.resolve()]).then(note('all'))
      Promise.any([Promise.reject(new Error())]).catch((error) => log.push(error.name))
      Promise.resolve({ then: (resolve) => resolve() }).then(note('thenable'))
      queueMicrotask(() => process.nextTick(note('late tick')))
      process.nextTick(note('tick'))
    }),
  )
  await done
  return log
}

export async function promise_subclass() {
  class Tagged extends Promise {}
  const derived = Tagged.resolve(1).then((n) => n + 1)
  const settled = await Promise.allSettled([derived, Promise.reject('no')])
  return [derived instanceof Tagged, (async () => {})() instanceof Promise, String(derived), settled]
}

export async function timers() {
  const log = []
  await new Promise((resolve) => {
    setTimeout(() => {
      setTimeout(resolve)
      setImmediate(() => log.push('immediate'))
      queueMicrotask(() => log.push('microtask'))
    })
  })
  setTimeout((...args) => log.push(args), 1, 'with', 'arguments')
  clearTimeout(Number(setTimeout(() => log.push('cleared'))))
  await new Promise((resolve) => {
    let count = 0
    const interval = setInterval(() => log.push(++count) && count === 3 && resolve(clearInterval(interval)), 2)
  })
  const started = performance.now()
  await delay(30)
  setInterval(() => log.push('never'), 3_600_000).unref()
  const aborted = await delay(3_600_000, 0, { signal: AbortSignal.abort() }).catch(({ name }) => name)
  return { log, aborted, waited: performance.now() - started >= 29 }
}

export async function async_iteration() {
  const log = []
  async function* numbers() {
    try {
      for (let n = 0; ; n++) yield await delay(1, n)
    } finally {
      log.push('closed')
    }
  }
  const overlapping = numbers()
  log.push(await Promise.all([overlapping.next(), overlapping.next()]))
  for await (const n of numbers()) if (log.push(n) > 3) break
  return [log, (await import('./steps.js')).answer]
}

export async function from_async() {
  return Array.fromAsync([Promise.resolve(1), 2], async (n) => n * 2)
}

export async function async_context() {
  const storage = new AsyncLocalStorage()
  const shared = delay(1)
  const read = (name) => storage.run(name, () => shared.then(() => delay(1)).then(() => storage.getStore()))
  return [...(await Promise.all([read('a'), read('b')])), storage.getStore() ?? null]
}

/** Nothing awaits the request, so its failure shows that the attempt has waited for it. */
export function pending_request({ servers }) {
  setImmediate(async () => {
    const response = await fetch(`${servers.probe}/download/1`)
    await response.arrayBuffer()
    throw new Error('the request has ended')
  })
}

export function unhandled_rejection() {
  ;[1].forEach(async () => {
    await immediate()
    throw new Error('nobody waits for this')
  })
}

export function exception_in_timer() {
  setTimeout(() => {
    throw new Error('thrown in a timer')
  })
  return delay(50)
}

export async function stack_trace() {
  await delay(1)
  null.field
}

export const never_settles = () => new Promise(() => {})
export const async_eval = () => (0, eval)('(async () => await 1)()')
export const async_function_constructor = () => new Function('return async x => x')()(1)
export const computed_import = ({ run }) => import(run).catch((error) => error.message.includes(run))

export function exit() {
  try {
    process.exit(0)
  } catch {}
}

export function exit_code() {
  process.exitCode = 1
}

export async function* generator_handler() {}

export function async_function_kinds() {
  class Service {
    async method({ id } = {}, ...rest) {
      return super.toString(id, rest)
    }
  }
  const functions = [
    async () => {},
    async (item) => item,
    async (limit = 1, [first] = [Date.now()]) => limit + first,
    async function named() {
      return arguments
    },
    async function* () {},
    new Service().method,
    () => async () => {},
    function outer() {
      return async () => {}
    },
    function* () {},
    Service,
    Math.max,
  ]
  return functions.map((fn) => [fn.constructor.name, Object.prototype.toString.call(fn)])
}

export const async_in_template = () => new Function('a', 'return `${a} <script>async () => import("b")</script>`')(1)
