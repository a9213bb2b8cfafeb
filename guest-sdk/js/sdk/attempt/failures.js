// The errors of failed steps: how they are stored, how a later attempt rebuilds them, and which of them ends an attempt.
//
// The sandbox's SDK and the Node client have identical copies of this file.

/** @typedef {{ message: string, details: string }} Failure */

/** The host drops details of more than this many bytes. */
const MAX_DETAILS = 8 << 10

/** The most characters of a message or a stack, and of any other text. */
const MAX_MESSAGE = 1000
const MAX_TEXT = 500

/** The most properties or items that are kept of one object. */
const MAX_ENTRIES = 30

/** A chain of causes may contain itself. */
const MAX_CAUSES = 20

/** For each rebuilt error, the names of its class and of the classes that it extends. @type {WeakMap<object, string[]>} */
const classesOf = new WeakMap()

/** The steps that have failed in one attempt. */
export class Failures {
  /** @type {{ name: string, error: unknown, isNested: boolean, caughtBy?: string }[]} */
  #steps = []
  /** The replayed failure that is the handler's latest outcome. @type {{ name: string, caughtBy: string } | undefined} */
  #latest

  /**
   * Records that a step has just failed, and returns what to store.
   * @param {string} name
   * @param {unknown} error
   * @param {boolean} isNested
   * @returns {Failure}
   */
  add(name, error, isNested) {
    this.#steps.push({ name, error, isNested })
    this.moveOn()
    return encode(error)
  }

  /**
   * Records that a step has failed in an earlier attempt, and returns its error.
   * @param {string} name
   * @param {Failure & { caughtBy: string }} failure
   * @param {boolean} isNested
   */
  replay(name, failure, isNested) {
    const error = failure.details === '' ? new Error(failure.message) : rebuild(JSON.parse(failure.details))
    this.#steps.push({ name, error, isNested, caughtBy: failure.caughtBy })
    this.#latest = isNested ? undefined : { name, caughtBy: failure.caughtBy }
    return error
  }

  /** Records that the handler has got another outcome, or is repeating a step. */
  moveOn() {
    this.#latest = undefined
  }

  /**
   * Returns the step whose failure the handler has just got again, unless it has gone on as it did before.
   * @param {(name: string) => boolean} hasReached
   */
  handledDifferently(hasReached) {
    return this.#latest !== undefined && !hasReached(this.#latest.caughtBy) ? this.#latest : undefined
  }

  /** The steps that have failed so far. */
  names() {
    return this.#steps.map(({ name }) => name)
  }

  /**
   * Returns the steps that `error` is the failure of, itself or as a cause. A step's own cause isn't included unless it
   * ran inside another step, because the handler has moved past it.
   * @param {unknown} error
   */
  behind(error, depth = 0, isInsideStep = false) {
    const own = this.#steps.filter((step) => step.error === error)
    const found = own.filter((step) => step.isNested || (!isInsideStep && step === own.at(-1)))
    if (!(error instanceof Error) || depth === MAX_CAUSES) return found
    const causes = error instanceof AggregateError ? [...error.errors] : []
    if ('cause' in error) causes.push(error.cause)
    for (const cause of causes) found.push(...this.behind(cause, depth + 1, isInsideStep || own.length > 0))
    return found
  }
}

/**
 * Explains that a replayed failure wasn't caught again. Running the step again could repeat what the handler did instead.
 * @param {{ name: string, caughtBy?: string }} step
 */
export const notCaughtAgain = ({ name, caughtBy }) =>
  `step \`${name}\` failed in an earlier attempt and the handler went on to \`${caughtBy}\`, but this time it didn't; ` +
  "a replayed error keeps only its class, message and plain fields, so test those, or return the outcome from the step; " +
  `\`jobq retry ID --from ${name}\` runs the step again`

/**
 * @param {unknown} error
 * @returns {Failure}
 */
function encode(error) {
  const stored = [4, 2, 1].map((depth) => JSON.stringify(simplify(error, depth)))
  const details = stored.find((json) => new TextEncoder().encode(json).length <= MAX_DETAILS) ?? ''
  const text = error instanceof Error ? `${error.name}: ${error.message}` : JSON.stringify(plain(error, 2))
  return { message: String(text).slice(0, MAX_MESSAGE).toWellFormed(), details }
}

/**
 * @param {unknown} error
 * @param {number} depth
 * @returns {any}
 */
function simplify(error, depth) {
  if (!(error instanceof Error)) return { value: plain(error, depth) }
  const simple = {
    classes: classesOf.get(error) ?? classNames(error),
    name: String(error.name),
    message: String(error.message).slice(0, MAX_MESSAGE),
    stack: String(error.stack).slice(0, MAX_MESSAGE),
    // The code of a DOMException isn't an own property.
    fields: plain({ code: /** @type {any} */ (error).code, ...error }, depth),
  }
  if (depth === 1) return simple
  const errors = error instanceof AggregateError ? error.errors.slice(0, MAX_ENTRIES) : undefined
  const cause = 'cause' in error ? simplify(error.cause, depth - 1) : undefined
  return { ...simple, cause, errors: errors?.map((each) => simplify(each, depth - 1)) }
}

/** @param {object} error */
function classNames(error) {
  const names = []
  for (let type = Object.getPrototypeOf(error); type !== null; type = Object.getPrototypeOf(type)) {
    names.push(String(type.constructor?.name))
  }
  return names
}

/**
 * Returns as much of `value` as JSON can hold, down to `depth` levels.
 * @param {any} value
 * @param {number} depth
 * @returns {unknown}
 */
function plain(value, depth) {
  if (typeof value === 'string' || typeof value === 'bigint') return String(value).slice(0, MAX_TEXT)
  if (typeof value !== 'object' || value === null) return value
  if (depth === 0) return undefined
  if (Array.isArray(value)) return value.slice(0, MAX_ENTRIES).map((item) => plain(item, depth - 1))
  if (value[Symbol.toStringTag] === 'Response') return { ok: value.ok, status: value.status, url: value.url }
  const keys = Object.keys(value).filter((key) => !key.startsWith('_') && typeof value[key] !== 'function')
  return Object.fromEntries(keys.slice(0, MAX_ENTRIES).map((key) => [key, plain(value[key], depth - 1)]))
}

/**
 * @param {any} stored
 * @returns {unknown}
 */
function rebuild({ value, classes, name, message, stack, fields, cause, errors }) {
  if (classes === undefined) return value
  const error = new Error(message, cause === undefined ? undefined : { cause: rebuild(cause) })
  for (const [key, value] of Object.entries({ name, stack, errors: errors?.map(rebuild) })) {
    if (value !== undefined) Object.defineProperty(error, key, { value, writable: true, configurable: true })
  }
  Object.assign(error, fields)
  const globals = /** @type {any} */ (globalThis)
  const builtIn = classes.find((/** @type {string} */ type) => globals[type]?.prototype instanceof Error)
  if (builtIn !== undefined) Object.setPrototypeOf(error, globals[builtIn].prototype)
  classesOf.set(error, classes)
  if (!Object.hasOwn(Error, Symbol.hasInstance)) Object.defineProperty(Error, Symbol.hasInstance, { value: hasInstance })
  return error
}

/**
 * Implements `instanceof` for every class that extends `Error`. A class can't be looked up by its name, so a rebuilt
 * error gets its prototype when the handler first tests for it. Other values are tested as usual.
 * @this {Function}
 * @param {any} value
 */
function hasInstance(value) {
  if (Function.prototype[Symbol.hasInstance].call(this, value)) return true
  if (!classesOf.get(value)?.includes(this.name)) return false
  Object.setPrototypeOf(value, this.prototype)
  return true
}
