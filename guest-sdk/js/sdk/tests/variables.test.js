// The cases that the `jobq` command and the Python worker pass too.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, sep } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'

import { Project } from '../src/command/project.js'
import { Variables } from '../src/command/variables.js'

const CASES = JSON.parse(readFileSync(new URL('../../../../tests/support/variables.json', import.meta.url), 'utf8'))

/**
 * @param {string | [string, number][]} file A string, or a list of strings that each have a number of repetitions.
 * @param {BufferEncoding | 'latin-1'} encoding
 */
const bytesOf = (file, encoding = 'utf-8') => {
  const text = Array.isArray(file) ? file.map(([part, count]) => part.repeat(count)).join('') : file
  return Buffer.from(text, encoding === 'latin-1' ? 'latin1' : encoding)
}

/** @param {import('node:test').TestContext} t */
function temporaryDir(t) {
  const dir = mkdtempSync(join(tmpdir(), 'jobq-sdk-variables-'))
  t.after(() => rmSync(dir, { recursive: true }))
  return dir
}

for (const { about, process = {}, file = '', encoding, text, expanded, error } of CASES) {
  test(about, (t) => {
    const dir = temporaryDir(t)
    writeFileSync(join(dir, '.env'), bytesOf(file, encoding))
    const expand = () => {
      const variables = new Variables(process)
      variables.read(join(dir, '.env'))
      return variables.expand(text)
    }
    if (error === undefined) assert.equal(expand(), expanded)
    else assert.throws(expand, (thrown) => String(thrown).replaceAll(dir + sep, '').includes(error))
  })
}

/**
 * @param {import('node:test').TestContext} t
 * @param {Record<string, string | Buffer | null>} files `null` makes a broken link.
 */
function project(t, files) {
  const dir = temporaryDir(t)
  for (const [name, content] of Object.entries(files)) {
    if (content === null) symlinkSync('missing', join(dir, name))
    else writeFileSync(join(dir, name), content)
  }
  return new Project({ config: join(dir, 'jobq.toml') })
}

test('an unreadable .env only fails the settings that need a variable', (t) => {
  const settings = 'jobs.a.env.A = "1"\njobs.b.env.B = "${UNSET:-2}"\njobs.c.secrets.C.env = "UNSET"'
  const unreadable = project(t, { 'jobq.toml': settings, '.env': null })
  assert.deepEqual(unreadable.variablesFor(['a']), { A: '1' })
  assert.match(String(unreadable.warning()), /cannot read the variables in/)
  for (const type of ['b', 'c']) assert.throws(() => unreadable.variablesFor([type]), /cannot read the variables in/)
})

test('the invalid lines of .env are reported, and one for the token is refused', (t) => {
  const shared = project(t, { 'jobq.toml': '', '.env': 'A: 1\nB=2\nC' })
  assert.deepEqual(shared.variablesFor([]), { B: '2' })
  assert.match(String(shared.warning()), /: 1, 3$/)
  assert.throws(() => project(t, { 'jobq.toml': '', '.env': 'JOBQ_TOKEN: a' }), /JOBQ_TOKEN on line 1/)
})

test('settings and secrets are decoded like the env file', (t) => {
  const settings = '\uFEFFjobs.a.secrets.KEY.file = "key"\r\n'
  /** @type {(key: string | Buffer, encoding?: BufferEncoding) => object} */
  const secretOf = (key, encoding) => project(t, { 'jobq.toml': bytesOf(settings, encoding), key }).variablesFor(['a'])
  for (const encoding of /** @type {const} */ (['utf-8', 'utf-16le'])) {
    assert.deepEqual(secretOf(bytesOf('\uFEFFcafé\r\n', encoding), encoding), { KEY: 'café' })
  }
  assert.throws(() => secretOf(bytesOf('café', 'latin-1')), /line 1 is not UTF-8/)
  assert.throws(() => secretOf('x'.repeat(2 << 20)), /larger than 1 MiB/)
})

test('a pipe is read, unless Node has emptied it', (t) => {
  const main = fileURLToPath(new URL('../src/command/main.js', import.meta.url))
  /** @param {string} node The options of Node itself. */
  const run = (node) => {
    const script = `"$0" ${node} "$1" worker --env-file <(echo JOBQ_TOKEN: a)`
    return spawnSync('bash', ['-c', script, process.execPath, main], { cwd: temporaryDir(t), encoding: 'utf8' }).stderr
  }
  assert.match(run('--'), /JOBQ_TOKEN on line 1/)
  assert.match(run(''), /JOBQ_TOKEN on line 1|Node reads it first/)
})
