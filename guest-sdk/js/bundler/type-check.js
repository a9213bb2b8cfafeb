import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { BuildError } from './build-error.js'

const TSC = 'node_modules/typescript/bin/tsc'

/** Checks the project with its own TypeScript compiler, which prints the errors. */
export async function typeCheck() {
  if (!existsSync(TSC)) throw new BuildError('TypeScript is not installed: run `npm install --save-dev typescript`')
  const options = ['--incremental', '--tsBuildInfoFile', '.jobq/tsbuildinfo']
  const [status] = await once(spawn(process.execPath, [TSC, ...options], { stdio: 'inherit' }), 'exit')
  if (status !== 0) throw new BuildError('the project has type errors')
}
