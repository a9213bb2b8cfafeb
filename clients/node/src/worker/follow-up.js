import { randomUUID } from 'node:crypto'

/** @import { EncodedJob } from '../enqueue/new-job.js' */

/** A job that a handler has enqueued. The worker chooses its id, so that a step can return it before it is added. */
export class FollowUp {
  id = uuidV7()

  /** @param {EncodedJob} job */
  constructor(job) {
    /** The job as the HTTP API expects it. */
    this.json = `{"id":"${this.id}",${job.json.slice(1)}`
  }
}

/** A UUID that starts with the time, like those that the daemon generates. */
function uuidV7() {
  const time = Date.now().toString(16).padStart(12, '0')
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUUID().slice(15)}`
}
