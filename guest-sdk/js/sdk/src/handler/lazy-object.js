// An object whose members are created when they are first read. In the sandbox, creating all members of a context
// would cost more than a small handler does.
//
// A class with getters would be lazy too, but spreading an instance would drop them, and a test couldn't mock them.

import { inspect } from 'node:util'

const INSPECT = inspect.custom

/**
 * @template Source
 * @typedef {object} Members
 * @property {Record<string, (source: Source) => unknown>} getters called at every read
 * @property {Record<string, (source: Source) => unknown>} values called once
 */

/**
 * Returns a proxy that behaves like an object literal with these members.
 * @template Source
 * @param {Members<Source>} members
 * @param {Source} source
 * @returns {any}
 */
export const lazyObject = (members, source) => new Proxy({ [INSPECT]: completeFirst }, new Traps(members, source))

/**
 * `inspect` reads a proxy's target directly, where it would find only the members that have been read.
 * @this {object}
 */
function completeFirst() {
  Reflect.ownKeys(this)
  return this
}

/**
 * Reading a member creates only that one. Any other operation first creates them all.
 * @template Source
 */
class Traps {
  /** Undefined once the target has them all. @type {Members<Source> | undefined} */
  #members
  #source

  /**
   * @param {Members<Source>} members
   * @param {Source} source
   */
  constructor(members, source) {
    this.#members = members
    this.#source = source
  }

  /** @type {(target: any, name: any, receiver: unknown) => unknown} */
  get(target, name, receiver) {
    if (this.#members === undefined || name in target) return Reflect.get(target, name, receiver)
    const { getters, values } = this.#members
    if (name in getters) return getters[name](this.#source)
    if (name in values) target[name] = values[name](this.#source)
    return target[name]
  }

  /** @type {(target: object, name: PropertyKey) => boolean} */
  has(target, name) {
    return Reflect.has(this.#complete(target), name)
  }

  /** @param {object} target */
  ownKeys(target) {
    return Reflect.ownKeys(this.#complete(target))
  }

  /** @type {(target: object, name: PropertyKey) => PropertyDescriptor | undefined} */
  getOwnPropertyDescriptor(target, name) {
    return Reflect.getOwnPropertyDescriptor(this.#complete(target), name)
  }

  /** @type {(target: object, name: PropertyKey, descriptor: PropertyDescriptor) => boolean} */
  defineProperty(target, name, descriptor) {
    return Reflect.defineProperty(this.#complete(target), name, descriptor)
  }

  /** @type {(target: object, name: PropertyKey) => boolean} */
  deleteProperty(target, name) {
    return Reflect.deleteProperty(this.#complete(target), name)
  }

  /** @param {object} target */
  preventExtensions(target) {
    return Reflect.preventExtensions(this.#complete(target))
  }

  /** @param {any} target */
  #complete(target) {
    if (this.#members === undefined) return target
    delete target[INSPECT]
    for (const [name, read] of Object.entries(this.#members.getters)) {
      Object.defineProperty(target, name, { get: () => read(this.#source), enumerable: true, configurable: true })
    }
    for (const [name, create] of Object.entries(this.#members.values)) target[name] ??= create(this.#source)
    this.#members = undefined
    return target
  }
}
