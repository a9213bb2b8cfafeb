// Installs npm packages, but only when they are missing or their manifest has changed.

import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { BuildError } from './build-error.js'
import { fingerprint, isCurrent } from './fingerprint.js'

/** Installs the dependencies of the package in `directory`. With `pinned`, exactly those of its lock file. */
export function install(directory, { pinned }) {
  const stamp = `${directory}/node_modules/.jobq-installed`
  // npm's own record is included, so that removing or replacing a package with npm is noticed too.
  const manifests = ['package.json', 'package-lock.json', 'node_modules/.package-lock.json']
  const current = () => fingerprint(manifests.map((file) => `${directory}/${file}`))
  if (isCurrent(stamp, current())) return

  console.log(`installing the packages of ${directory}/package.json`)
  const command = pinned ? ['ci', '--ignore-scripts'] : ['install']
  const { error, status, stderr } = spawnSync('npm', [...command, '--include=dev', '--no-audit', '--no-fund'], {
    cwd: directory,
    encoding: 'utf8',
  })
  if (error !== undefined) throw new BuildError(`cannot run npm, which comes with Node: ${error.message}`)
  if (status !== 0) throw new BuildError(`npm could not install the packages of ${directory}/package.json:\n${stderr}`)
  mkdirSync(`${directory}/node_modules`, { recursive: true })
  writeFileSync(stamp, current())
}
