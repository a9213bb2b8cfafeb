import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

import { ConnectionFailed, Unavailable, UnexpectedResponse } from '../../errors.js'
import { milliseconds } from '../../values/duration.js'
import { pathTo } from '../http/api.js'
import { pauses } from '../http/backoff.js'
import { encode } from '../../values/json.js'
import { checkOptions } from '../../values/options.js'
import { versionOf } from './deployment.js'
import { encodeDeployment } from './new-deployment.js'

/** @import { Duration } from '../../values/duration.js' */
/** @import { Api, ApiRequest } from '../http/api.js' */
/** @import { DeployedType, DeployedVersion, Deployment, DeployResult } from './deployment.js' */
/** @import { DeploymentFields } from './new-deployment.js' */

/**
 * @typedef {object} LoadOptions
 * @property {string} [ifMatch] the `digest` that the newest version must have
 * @property {Duration} [timeout] replaces the client's, because compiling can take minutes; default: 15 min
 */

/** @typedef {DeploymentFields & LoadOptions & { dryRun?: boolean }} DeployOptions */

const LOAD_TIMEOUT = '15m'

/** Manages deployments through the daemon. */
export class Deployments {
  #api
  /** Loading code takes long, so it mustn't occupy the connections of other calls. */
  #loads

  /** @param {Api} api */
  constructor(api) {
    this.#api = api
    this.#loads = api.newTransport()
  }

  /**
   * @param {string} type
   * @param {string | Uint8Array} source
   * @param {DeployOptions} options
   */
  async deploy(type, source, options) {
    checkOptions('`deploy`', options, ['language', 'settings', 'secrets', 'ifMatch', 'dryRun', 'timeout'])
    const path = pathOf(type) + (options.dryRun ? '?dry_run=true' : '')
    return this.#load({ method: 'PUT', path, body: encodeDeployment(source, options), isConfidential: true }, options)
  }

  /**
   * @param {string} type
   * @returns {Promise<Deployment>}
   */
  async get(type) {
    const raw = await this.#api.get(pathOf(type), (body) => typeof body?.digest === 'string')
    return { ...versionOf(raw), source: raw.source }
  }

  /** @returns {Promise<DeployedType[]>} */
  async list() {
    const { deployments } = await this.#api.get('/v1/deployments', (body) => Array.isArray(body?.deployments))
    return deployments
  }

  /**
   * @param {string} type
   * @returns {Promise<DeployedVersion[]>}
   */
  async versions(type) {
    const { versions } = await this.#api.get(`${pathOf(type)}/versions`, (body) => Array.isArray(body?.versions))
    return versions.map(versionOf)
  }

  /**
   * @param {string} type
   * @param {number} version
   * @param {LoadOptions} options
   */
  async restore(type, version, options) {
    checkOptions('`restoreDeployment`', options, ['ifMatch', 'timeout'])
    return this.#load({ path: `${pathOf(type)}/restore`, body: encode({ version }, 'request') }, options)
  }

  /**
   * @param {string} type
   * @param {{ ifMatch?: string }} options
   */
  async delete(type, options) {
    checkOptions('`deleteDeployment`', options, ['ifMatch'])
    await this.#api.delete(pathOf(type), precondition(options.ifMatch))
  }

  /**
   * Sends a request that makes the daemon load code, which may take longer than a proxy waits. If the response is lost
   * although the daemon is still there, the request is repeated with the same key, and so waits for the same work.
   * @param {Omit<ApiRequest, 'isExpected'>} request
   * @param {LoadOptions} options
   * @returns {Promise<DeployResult>}
   */
  async #load(request, { ifMatch, timeout = LOAD_TIMEOUT }) {
    const headers = { ...precondition(ifMatch), 'idempotency-key': randomUUID() }
    const keyed = { ...request, headers, isExpected: isResult, transport: this.#loads }
    const deadline = performance.now() + milliseconds(timeout)
    const delays = pauses(1000)
    while (true) {
      try {
        const raw = await this.#api.send(keyed, deadline - performance.now())
        return { ...versionOf(raw), changes: raw.changes }
      } catch (error) {
        const pause = delays.next().value
        if (!isLost(error) || performance.now() + pause > deadline || !(await this.#isDaemonThere())) throw error
        await sleep(pause)
      }
    }
  }

  async #isDaemonThere() {
    try {
      await this.#api.send({ method: 'GET', path: '/v1/session', isExpected: (body) => Array.isArray(body?.roles) })
      return true
    } catch {
      return false
    }
  }
}

/**
 * Whether the connection was cut, or a proxy has responded that it gave up.
 * @param {unknown} error
 */
function isLost(error) {
  if (error instanceof Unavailable) return error.code === ''
  return error instanceof ConnectionFailed && !(error instanceof UnexpectedResponse) && error.wasSent
}

/** @param {string} type */
const pathOf = (type) => pathTo('types', type, 'a job type')

/** @param {string | undefined} ifMatch */
const precondition = (ifMatch) => (ifMatch === undefined ? undefined : { 'if-match': `"${ifMatch}"` })

/** @param {any} body */
const isResult = (body) => Array.isArray(body?.changes)
