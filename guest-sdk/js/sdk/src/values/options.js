/**
 * Throws unless `options` is a plain object whose keys are all among `names`, if given.
 * @param {string} owner such as `a client`
 * @param {unknown} options
 * @param {readonly string[]} [names]
 */
export function checkOptions(owner, options, names) {
  if (kindOf(options) !== 'Object') {
    // The value isn't shown, because it may contain a token or a secret.
    throw new TypeError(`the options of ${owner} have the type ${kindOf(options)}: expected an object`)
  }
  for (const name of Object.keys(/** @type {object} */ (options))) {
    if (names && !names.includes(name)) {
      throw new TypeError(`${owner} has no option ${name}: expected ${names.join(', ')}`)
    }
  }
}

/**
 * Returns the built-in type of a value, such as `Object`, `Map` or `Undefined`.
 * @param {unknown} value
 */
export const kindOf = (value) => Object.prototype.toString.call(value).slice('[object '.length, -1)
