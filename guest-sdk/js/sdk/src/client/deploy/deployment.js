// Deployments as returned by the daemon.

/** @typedef {'js' | 'ts' | 'python' | 'wasm'} Language */

/**
 * A job type and one of its versions.
 * @typedef {object} DeployedType
 * @property {string} type
 * @property {number} version counted from 1
 * @property {string} digest identifies the code, the settings and the secrets together; pass it as `ifMatch`
 */

/**
 * @typedef {object} VersionDetails
 * @property {Language | null} language `null` for an external type
 * @property {string | null} codeSha256 `null` for an external type
 * @property {number} codeBytes
 * @property {Record<string, any>} settings as they were deployed
 * @property {string[]} secrets the names of the secrets; their values can't be read
 * @property {Date} deployedAt
 * @property {string} deployedBy the token and the address that deployed it; empty after a dry run
 */

/**
 * One version of a deployed job type.
 * @typedef {DeployedType & VersionDetails} DeployedVersion
 */

/**
 * The newest version of a job type. `source` is `null` if the code isn't text, or is larger than 1 MiB.
 * @typedef {DeployedVersion & { source: string | null }} Deployment
 */

/**
 * The newest version of a job type after a deployment or, after a dry run, what it would be. `changes` lists what
 * differs from the previous version: `code`, `settings.KEY` and `secrets.NAME`.
 * @typedef {DeployedVersion & { changes: string[] }} DeployResult
 */

/**
 * @param {any} raw
 * @returns {DeployedVersion}
 */
export function versionOf(raw) {
  return {
    type: raw.type,
    version: raw.version,
    digest: raw.digest,
    language: raw.language,
    codeSha256: raw.code_sha256,
    codeBytes: raw.code_bytes,
    settings: raw.settings,
    secrets: raw.secrets,
    deployedAt: new Date(raw.deployed_at),
    deployedBy: raw.deployed_by,
  }
}
