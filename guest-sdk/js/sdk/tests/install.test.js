import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'

test('installing from a fresh checkout brings the dependencies and the types', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'jobq-sdk-install-'))
  t.after(() => rmSync(root, { recursive: true }))
  for (const name of ['package.json', 'package-lock.json', 'tsconfig.json', 'tsconfig.build.json', 'src']) {
    cpSync(new URL(`../${name}`, import.meta.url), join(root, 'sdk', name), { recursive: true })
  }
  const cwd = join(root, 'app')
  mkdirSync(cwd)
  writeFileSync(join(cwd, 'package.json'), '{}')
  execFileSync('npm', ['install', '--no-audit', '--no-fund', '../sdk'], { cwd, stdio: 'pipe' })
  execFileSync(process.execPath, ['--input-type=module', '--eval', "import 'jobq-sdk/testing'"], { cwd })
  assert.ok(existsSync(join(cwd, 'node_modules/jobq-sdk/types/api.d.ts')))
})
