// What the application asks of jobq with the operator's token. Each customer is a tenant.

import { Client } from 'jobq-sdk'

import { Customer } from './customer.js'

/** Signs customers up, and keeps their tokens. */
export class Operator {
  #client
  #customers = new Map()

  constructor(token) {
    this.#client = new Client({ token })
  }

  /** Replaces the tokens that were lost in a restart. A real application stores them in its database instead. */
  async recoverTokens() {
    for (const { name, erasing } of await this.list()) {
      if (!erasing) await this.#rotateToken(name)
    }
  }

  list() {
    return this.#client.listTenants()
  }

  /** Returns the `Customer`, or `undefined` if nobody has signed up with this name. */
  find(name) {
    return this.#customers.get(name)
  }

  /** The name must be free. Otherwise, this would change an existing customer's plan. */
  async signUp(name, plan) {
    const { token } = await this.#client.setTenant(name, { plan })
    // The token is missing if the first response was lost, and the client has repeated the request.
    if (token === null) await this.#rotateToken(name)
    else this.#customers.set(name, new Customer(name, token))
  }

  async setSuspended(name, suspended) {
    await this.#client.setTenant(name, { suspended })
  }

  async erase(name) {
    await this.#client.deleteTenant(name)
    this.#customers.delete(name)
  }

  /** Returns the usage of the last 31 days, even if the customer has been erased. */
  async bill(name) {
    const usage = await this.#client.usage({ type: `${name}.*` })
    return { customer: name, usage }
  }

  async #rotateToken(name) {
    const { token } = await this.#client.rotateTenantToken(name)
    this.#customers.set(name, new Customer(name, token))
  }
}
