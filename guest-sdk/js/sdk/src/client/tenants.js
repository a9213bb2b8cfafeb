// Tenants: customers that each own the job types under one prefix.

import { milliseconds } from '../values/duration.js'
import { encode } from '../values/json.js'
import { checkOptions } from '../values/options.js'
import { pathTo } from './http/api.js'

/** @import { Duration } from '../values/duration.js' */
/** @import { Api } from './http/api.js' */

/**
 * An omitted option keeps its value.
 * @typedef {object} TenantOptions
 * @property {string} [plan] the name of a `[plans.NAME]` in jobq.toml; required for a new tenant
 * @property {boolean} [suspended] whether its enqueues, deployments and new schedules are refused
 */

/**
 * A tenant as returned by the daemon.
 * @typedef {object} Tenant
 * @property {string} name the tenant `acme` owns the job types `acme.*`
 * @property {string} plan
 * @property {boolean} suspended
 * @property {boolean} erasing whether its deletion has begun
 * @property {string | null} problem what in the daemon's settings keeps it from working, such as a missing plan
 * @property {Date} createdAt
 * @property {string | null} token `null` unless this call has created the tenant or rotated its token
 */

const ERASE_TIMEOUT = '15m'

/** Manages tenants through the daemon. */
export class Tenants {
  #api
  /** Erasing a tenant takes long, so it mustn't occupy the connections of other calls. */
  #erasures

  /** @param {Api} api */
  constructor(api) {
    this.#api = api
    this.#erasures = api.newTransport()
  }

  /**
   * @param {string} name
   * @param {TenantOptions} options
   */
  async set(name, options) {
    checkOptions('a tenant', options, ['plan', 'suspended'])
    const request = { method: 'PUT', path: pathOf(name), body: encode(options, 'tenant'), isExpected: isTenant }
    const raw = await this.#api.retry((timeout) => this.#api.send(request, timeout))
    return tenantOf(raw)
  }

  /** @param {string} name */
  async get(name) {
    return tenantOf(await this.#api.get(pathOf(name), isTenant))
  }

  /** @returns {Promise<Tenant[]>} */
  async list() {
    const query = new URLSearchParams()
    const tenants = []
    while (true) {
      const page = await this.#api.get(`/v1/tenants?${query}`, (body) => Array.isArray(body?.tenants))
      tenants.push(...page.tenants.map(tenantOf))
      if (!page.next) return tenants
      query.set('cursor', page.next)
    }
  }

  /**
   * The request is sent only once. A delayed first try could otherwise revoke the token that its retry has returned.
   * @param {string} name
   */
  async rotateToken(name) {
    const raw = await this.#api.send({ path: `${pathOf(name)}/token`, isExpected: isTenant })
    return tenantOf(raw)
  }

  /**
   * @param {string} name
   * @param {{ timeout?: Duration }} options
   */
  async delete(name, options) {
    checkOptions('`deleteTenant`', options, ['timeout'])
    const request = { method: 'DELETE', path: pathOf(name), isExpected: isEmpty, transport: this.#erasures }
    await this.#api.send(request, milliseconds(options.timeout ?? ERASE_TIMEOUT))
  }
}

/**
 * @param {any} raw
 * @returns {Tenant}
 */
function tenantOf(raw) {
  return {
    name: raw.name,
    plan: raw.plan,
    suspended: raw.suspended,
    erasing: raw.erasing,
    problem: raw.problem,
    createdAt: new Date(raw.created_at),
    token: raw.token,
  }
}

/** @param {string} name */
const pathOf = (name) => pathTo('tenants', name, 'the name of a tenant')

/** @param {any} body */
const isTenant = (body) => typeof body?.plan === 'string'

/** @param {any} body */
const isEmpty = (body) => body === undefined
