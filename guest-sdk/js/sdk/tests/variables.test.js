// The cases that the `jobq` command and the Python worker pass too.

import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'

import { Variables } from '../src/command/variables.js'

const CASES = JSON.parse(readFileSync(new URL('../../../../tests/support/variables.json', import.meta.url), 'utf8'))

for (const { about, process = {}, file = '', text, expanded, error } of CASES) {
  test(about, (t) => {
    const dir = mkdtempSync(join(tmpdir(), 'jobq-sdk-variables-'))
    t.after(() => rmSync(dir, { recursive: true }))
    writeFileSync(join(dir, '.env'), file)
    const expand = () => {
      const variables = new Variables(process)
      variables.read(join(dir, '.env'))
      return variables.expand(text)
    }
    if (error === undefined) assert.equal(expand(), expanded)
    else assert.throws(expand, (thrown) => String(thrown).includes(error))
  })
}
