import { isUint8Array } from 'node:util/types'

import { encode } from '../../values/json.js'
import { kindOf } from '../../values/options.js'

/** @import { Language } from './deployment.js' */

/**
 * What is deployed together with the code.
 * @typedef {object} DeploymentFields
 * @property {Language} language
 * @property {Record<string, unknown>} [settings] the keys of `[jobs.NAME]`; they replace all previous settings
 * @property {Record<string, string | true>} [secrets] the value of each secret, or `true` to keep the deployed value;
 *   other secrets are removed; default: all are kept
 */

/**
 * Returns a deployment as the HTTP API expects it.
 * @param {string | Uint8Array} source
 * @param {DeploymentFields} fields
 * @throws {TypeError} if the source or a secret has the wrong type, or the settings can't be encoded
 */
export function encodeDeployment(source, { language, settings, secrets }) {
  if (secrets !== undefined) checkSecrets(secrets)
  return encode({ language, ...codeOf(source), settings, secrets }, 'deployment')
}

/** @param {string | Uint8Array} source */
function codeOf(source) {
  if (typeof source === 'string') return { source }
  if (isUint8Array(source)) return { source_base64: Buffer.from(source).toString('base64') }
  throw new TypeError(`the source has the type ${kindOf(source)}: expected the code itself, as a string or a Buffer`)
}

/**
 * JSON would leave out an `undefined` value, as of an unset environment variable, and so remove that secret. The errors
 * name types rather than values, which may be secret.
 * @param {Record<string, unknown>} secrets
 */
function checkSecrets(secrets) {
  if (kindOf(secrets) !== 'Object') throw new TypeError(`secrets has the type ${kindOf(secrets)}: expected an object`)
  for (const [name, value] of Object.entries(secrets)) {
    if (typeof value !== 'string' && value !== true) {
      throw new TypeError(`secrets.${name} has the type ${kindOf(value)}: expected a string, or true to keep its value`)
    }
  }
}
