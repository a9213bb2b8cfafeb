// Promises that a handler forgets, and that reject.

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { Program } from './daemon.js'
import { client, daemon, ended } from './workers.js'

/**
 * @param {import('node:test').TestContext} t
 * @param {boolean} hasListener whether the application listens for `unhandledRejection`
 */
function startProgram(t, hasListener) {
  const program = Program.start(daemon, { hasListener }, 'forgetful.js')
  t.after(() => {
    program.kill('SIGKILL')
    return program.exit
  })
  return program
}

/** @param {string} handler */
const run = async (handler, maxAttempts = 2) => ended((await client.enqueue('work', handler, { maxAttempts })).id)

for (const hasListener of [true, false]) {
  const application = hasListener ? 'with a listener' : 'without a listener'

  test(`a rejection fails its attempt or its step, ${application}`, async (t) => {
    startProgram(t, hasListener)
    assert.match((await run('atOnce', 1)).error ?? '', /didn't await[^]*mail is down/)
    assert.match((await run('duringRequest', 1)).error ?? '', /didn't await[^]*mail is down/)
    assert.equal((await run('inStep')).result, 1)
    assert.equal((await run('caught', 1)).status, 'completed')
  })

  test(`a rejection from a stored step is fatal, ${application}`, async (t) => {
    startProgram(t, hasListener)
    const job = await run('afterStep')
    assert.deepEqual([job.status, job.attempts], ['dead', 1])
    assert.match(job.error ?? '', /step `outer` was stored before work that it had started failed[^]*mail is down/)
  })

  test(`a rejection after the attempt is logged with its job, and then left to Node, ${application}`, async (t) => {
    const program = startProgram(t, hasListener)
    const { id } = await run('afterJob')
    program.goOn()
    await program.waitForLine(`jobq retry ${id} --from notify\``)
    if (hasListener) {
      assert.equal((await run('caught', 1)).status, 'completed')
    } else {
      assert.equal((await program.exit)[0], 1)
      assert.match(await program.stderr, /mail is down/)
    }
  })
}
