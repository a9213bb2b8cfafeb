import { execFileSync } from 'node:child_process'
import { chownSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { reservePort } from './daemon.js'

/** Starts a PostgreSQL server that trusts every local user. Needs `pg_config` in the `PATH`. */
export async function startPostgres() {
  const bin = execFileSync('pg_config', ['--bindir'], { encoding: 'utf8' }).trim()
  const data = mkdtempSync(join(tmpdir(), 'jobq-sdk-postgres-'))
  const port = await reservePort()
  // PostgreSQL refuses to run as root.
  const uid = process.getuid?.() === 0 ? Number(execFileSync('id', ['-u', 'postgres'])) : undefined
  if (uid) chownSync(data, uid, 0)
  /** @type {(program: string, ...args: string[]) => unknown} */
  const run = (program, ...args) => execFileSync(join(bin, program), ['-D', data, ...args], { uid, cwd: data })
  run('initdb', '--auth=trust', '--username=postgres', '--encoding=UTF8', '--no-sync')
  run('pg_ctl', 'start', '--timeout=600', '--log=log', '-o', `-h 127.0.0.1 -p ${port} -k ${data} -F`)
  return {
    url: (user = 'postgres') => `postgres://${user}@127.0.0.1:${port}/postgres`,
    stop() {
      run('pg_ctl', 'stop', '--mode=immediate')
      rmSync(data, { recursive: true })
    },
  }
}
