// The payload names what to do. Every result has the number of jobs that this instance has begun.

import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import fs from 'node:fs'
import { connect } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'

import { snooze } from 'jobq-sdk'

const user = new AsyncLocalStorage()
const kept = []
let jobs = 0
let socket
let oldContext
let isArmed = false
let hasFired = false
let debounce

export async function handle({ action = 'nothing', ...options }, ctx) {
  jobs += 1
  return { jobs, value: await actions[action](options, ctx) }
}

function whenArmed(callback) {
  const timer = setInterval(() => {
    if (!isArmed) return
    clearInterval(timer)
    hasFired = true
    callback()
  }, 1)
}

function fail() {
  throw new Error('boom')
}

async function connection(port) {
  if (socket === undefined) {
    socket = connect(port, '127.0.0.1')
    await once(socket, 'connect')
  }
  return socket
}

const actions = {
  nothing() {},
  fail,
  snooze() {
    throw snooze('1h')
  },
  spin() {
    for (;;);
  },
  compute({ rounds }) {
    for (let round = 0; round < rounds; round++);
  },
  leak: ({ mebibytes }) => void kept.push(new Uint8Array(mebibytes << 20)),
  print_text({ text }, ctx) {
    console.log(`console ${text}`)
    process.stdout.write(`stdout ${text}\n`)
    ctx.log.info(`log ${text}`)
  },
  secret: () => process.env.KEY.length,
  trace: (_, ctx) => [process.env.TRACEPARENT ?? null, ctx.traceparent ?? null],
  context_variable({ name }) {
    const before = user.getStore() ?? null
    user.enterWith(name)
    return before
  },
  step: (_, ctx) => ctx.step('charge', () => ctx.jobId),
  async race(_, ctx) {
    const loser = ctx.waitForSignal('never').catch(() => console.log('escalated'))
    await Promise.race([loser, ctx.step('winner', () => 1)])
  },
  async sleep(_, ctx) {
    await ctx.step('arm', actions.await_timer)
    await ctx.sleep('pause', '1h')
  },
  keep_context: (_, ctx) => void (oldContext = ctx),
  async use_old_context() {
    const uses = [
      () => oldContext.jobId,
      () => oldContext.log.info('old'),
      () => oldContext.enqueue('a'),
      () => oldContext.step('old', () => 1),
    ]
    const outcomes = await Promise.allSettled(uses.map(async (use) => await use()))
    return outcomes.map(({ reason }) => reason?.message)
  },
  leave_timer: () => whenArmed(() => {}),
  leave_failing_timer: () => whenArmed(fail),
  leave_failing_task: () => whenArmed(async () => fail()),
  leave_failing_callback: () => whenArmed(() => queueMicrotask(fail)),
  leave_exit: () => whenArmed(() => process.exit(1)),
  async exit_in_own_task() {
    actions.leave_exit()
    await actions.await_timer()
  },
  leave_exit_code: () => whenArmed(() => (process.exitCode = 'boom')),
  leave_request: ({ port }) => whenArmed(() => fetch(`http://127.0.0.1:${port}`)),
  async debounce({ fails }) {
    kept.push(fails)
    debounce = debounce?.refresh() ?? setTimeout(() => kept.pop() && fail(), 1)
    await delay(1)
  },
  async await_timer() {
    isArmed = true
    while (!hasFired) await delay(1)
  },
  async fail_in_own_timer() {
    whenArmed(fail)
    await actions.await_timer()
  },
  exit_hook: () => void process.on('exit', () => console.log('flushed')),
  look_in_tmp: () => fs.existsSync('/tmp/.netrc'),
  leave_in_tmp: () => fs.writeFileSync('/tmp/left', ''),
  leave_file_open: () => void fs.openSync('/data/open', 'w'),
  write: ({ bytes }) => fs.writeFileSync('/data/out', new Uint8Array(bytes)),
  ignore_response: async ({ port }) => (await fetch(`http://127.0.0.1:${port}`)).status,
  async echo({ port, bytes }) {
    const peer = await connection(port)
    peer.write(new Uint8Array(bytes))
    for (let rest = bytes; rest > 0; ) rest -= (await once(peer, 'data'))[0].length
  },
  async fail_in_answer({ port }) {
    const peer = await connection(port)
    peer.once('data', fail)
    peer.write('x')
    await once(peer, 'data')
  },
  async fail_in_message() {
    socket.once('data', fail)
    console.log('listening')
    await once(socket, 'data')
  },
  async say_goodbye({ port }) {
    await once(connect(port, '127.0.0.1').end('bye'), 'finish')
  },
  async connect({ port, count }) {
    for (let opened = 0; opened < count; opened++) {
      kept.push(connect(port, '127.0.0.1'))
      await once(kept.at(-1), 'connect')
    }
  },
}
