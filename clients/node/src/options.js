import { inspect } from 'node:util'

/**
 * Throws unless `options` is a plain object whose keys are all among `names`, if given.
 * @param {string} owner such as `a client`
 * @param {unknown} options
 * @param {readonly string[]} [names]
 */
export function checkOptions(owner, options, names) {
  if (Object.prototype.toString.call(options) !== '[object Object]') {
    throw new TypeError(`the options of ${owner} must be an object, not ${inspect(options, { depth: 0 })}`)
  }
  for (const name of Object.keys(/** @type {object} */ (options))) {
    if (names && !names.includes(name)) {
      throw new TypeError(`${owner} has no option ${name}: expected ${names.join(', ')}`)
    }
  }
}
