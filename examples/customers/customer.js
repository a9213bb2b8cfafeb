// What the application asks of jobq with a customer's token.

import { Client } from 'jobq-sdk'

/**
 * A customer's scripts. The script `ping` of `acme` is the job type `acme.ping`, and has a schedule of the same name.
 *
 * Nothing here checks names, ids or limits. Every call uses the customer's own token, so jobq does.
 */
export class Customer {
  #client

  constructor(name, token) {
    this.name = name
    this.#client = new Client({ token })
  }

  /** Deploys a script, and then schedules it. If the schedule is refused, the script keeps its previous one. */
  async save({ name, source, secret, schedule, timeout }) {
    const type = `${this.name}.${name}`
    await this.#client.deploy(type, source, {
      language: 'js',
      settings: timeout ? { timeout } : {},
      // Without `secrets`, a deployment keeps those of the previous version.
      secrets: secret ? { SECRET: secret } : undefined,
    })

    const isCron = /^@|\s/.test(schedule)
    const when = isCron ? { cron: schedule } : { every: schedule }
    await this.#client.setSchedule(type, type, {}, { ...when, overlap: 'skip' })
  }

  /** Returns the customer's scripts with their latest runs, and the usage of the last 31 days. */
  async overview() {
    const deployments = await this.#client.listDeployments()
    const { schedules } = await this.#get('/v1/schedules')
    const scripts = await Promise.all(deployments.map(({ type }) => this.#script(type, schedules)))
    const { count: waiting } = await this.#get('/v1/jobs/count?status=pending')
    const usage = await this.#client.usage()
    return { customer: this.name, scripts, waiting, usage }
  }

  /** Returns a run with its log. */
  async run(id) {
    const { type, status, result, error } = await this.#client.get(id)
    const { lines } = await this.#get(`/v1/jobs/${encodeURIComponent(id)}/logs`)
    return { id, type, status, result, error, log: lines.map((line) => line.message) }
  }

  async #script(type, schedules) {
    const { source, settings, secrets } = await this.#client.getDeployment(type)
    const schedule = schedules.find(({ name }) => name === type)
    const { jobs } = await this.#get(`/v1/jobs?type=${type}&status=completed,dead&limit=5`)
    return {
      name: type.slice(`${this.name}.`.length),
      source,
      hasSecret: secrets.includes('SECRET'),
      schedule: schedule ? (schedule.cron ?? `${schedule.every_ms / 1000}s`) : '',
      timeout: settings.timeout ?? '',
      runs: jobs.map((job) => ({ id: job.id, startedAt: job.started_at, status: job.status, error: job.error })),
    }
  }

  #get(path) {
    return this.#client.request('GET', path)
  }
}
