// Runs the example on free ports, and uses it as its customers and its staff would.

import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

/** How long anything may take on a slow machine, in milliseconds. */
const WAIT_TIMEOUT = 300_000

/** The secret of each honest customer, and the origin of its receiver. */
export const HONEST = {
  acme: { secret: 'the-secret-of-acme', origin: 'http://127.0.0.1:8701' },
  globex: { secret: 'the-secret-of-globex', origin: 'http://127.0.0.1:8702' },
}

/** The receivers, the daemon and the web application. */
export class Site {
  #dir
  #daemonUrl
  #url
  #children = []
  #origins = new Map()

  async start() {
    for (const { secret, origin } of Object.values(HONEST)) {
      this.#origins.set(origin, await this.#serve(process.execPath, ['receiver.js'], { PORT: '0', SECRET: secret }))
    }

    this.#dir = await mkdtemp(join(tmpdir(), 'jobq-customers-'))
    const settings = join(this.#dir, 'jobq.toml')
    await writeFile(settings, this.withRealPorts(await readFile('jobq.toml', 'utf8')))
    this.#daemonUrl = await this.#serve(process.env.JOBQ, ['--config', settings, 'run'], {
      JOBQ_SERVER__LISTEN: '127.0.0.1:0',
      JOBQ_SECRET_KEY: randomBytes(32).toString('hex'),
    })

    await this.startApp()
  }

  /** Starts a new process of the web application, which gets all further requests. */
  async startApp() {
    this.#url = await this.#serve(process.execPath, ['app.js'], { PORT: '0', JOBQ_URL: this.#daemonUrl })
  }

  async stop() {
    for (const { child, exit } of this.#children) {
      child.kill('SIGKILL')
      await exit
    }
    if (this.#dir) await rm(this.#dir, { recursive: true })
  }

  /** Starts a server, and returns the URL that it logs. */
  #serve(command, args, env) {
    const child = spawn(command, args, { env: { ...process.env, ...env } })
    const exit = once(child, 'exit')
    this.#children.push({ child, exit })
    return new Promise((resolve, reject) => {
      let log = ''
      for (const stream of [child.stdout, child.stderr]) {
        stream.on('data', (chunk) => {
          log += chunk
          const url = log.match(/(http:\/\/127\.0\.0\.1:\d+)\D/)
          if (url) resolve(url[1])
        })
      }
      exit.then(() => reject(new Error(`${command} has ended:\n${log}`)), reject)
    })
  }

  /** Replaces the example's origins with those of the running receivers. */
  withRealPorts(text) {
    return text.replace(/http:\/\/127\.0\.0\.1:\d+/g, (origin) => this.#origins.get(origin))
  }

  get(path, accept = 'application/json') {
    return fetch(this.#url + path, { headers: { accept } })
  }

  post(path, fields = {}, accept = 'application/json') {
    return fetch(this.#url + path, { method: 'POST', body: new URLSearchParams(fields), headers: { accept } })
  }

  /** Returns the overview of the new customer. */
  async signUp(name, plan) {
    return json(await this.post('/customers', { name, plan }))
  }

  /** Suspends, resumes or erases a customer. */
  async administer(customer, action) {
    await json(await this.post(`/admin/${customer}/${action}`))
  }

  async tenant(name) {
    const tenants = await json(await this.get('/'))
    return tenants.find((tenant) => tenant.name === name)
  }

  async bill(customer) {
    return json(await this.get(`/admin/${customer}/bill`))
  }

  /** Submits a customer's form. */
  submit(customer, { source, ...fields }, accept = 'application/json') {
    const form = { schedule: '1s', source: this.withRealPorts(source), ...fields }
    return this.post(`/customers/${customer}`, form, accept)
  }

  /** Submits a form that must be accepted. */
  async save(customer, fields) {
    await json(await this.submit(customer, fields))
  }

  async overview(customer) {
    return json(await this.get(`/customers/${customer}`))
  }

  async script(customer, name) {
    const { scripts } = await this.overview(customer)
    return scripts.find((script) => script.name === name)
  }

  /** Waits for a finished run of a script that started at `since` or later, and returns it with its log. */
  async waitForRun(customer, name, since = new Date(0)) {
    const { id } = await waitFor(`a run of ${customer}.${name}`, async () => {
      const { runs } = await this.script(customer, name)
      return runs.findLast((run) => new Date(run.startedAt) >= since)
    })
    return json(await this.get(`/customers/${customer}/runs/${id}`))
  }
}

/** Calls `find` until it returns something, and returns that. */
export async function waitFor(what, find) {
  const giveUp = performance.now() + WAIT_TIMEOUT
  while (performance.now() < giveUp) {
    const found = await find()
    if (found) return found
    await sleep(200)
  }
  throw new Error(`waited ${WAIT_TIMEOUT} ms for ${what}`)
}

async function json(response) {
  if (!response.ok) throw new Error(`${response.url} responded with ${response.status}: ${await response.text()}`)
  return response.json()
}
