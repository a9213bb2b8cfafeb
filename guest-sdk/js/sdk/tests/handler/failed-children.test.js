import assert from 'node:assert/strict'
import { test } from 'node:test'
import { inspect } from 'node:util'

import { attempts } from './attempts.js'

const parents = { a: { result: 1 }, b: { status: 'dead', error: 'no disk' } }
const sum = (jobs) => jobs.reduce((total, job) => total + job.result, 0)

/** Runs three attempts of a handler that has waited for both jobs. */
function afterWait(handle) {
  return attempts(async (ctx, step) => handle(await ctx.waitForJobs('both', ['a', 'b']), ctx, step), { parents }, {}, {})
}

test('the unchecked result of a dead job is fatal before anything is done with it', async () => {
  for (const handle of [
    sum,
    (jobs, _, step) => step(`pay ${sum(jobs)}`),
    (jobs, ctx) => ctx.step('add', () => sum(jobs)),
    (jobs) => jobs[0].status && sum(jobs),
    (jobs) => JSON.stringify(jobs) && sum(jobs),
    async (jobs, ctx) => {
      await ctx.step('other', () => 1)
      await ctx.sleep('nap', '1h')
      return sum(jobs)
    },
  ]) {
    const { last, effects } = await afterWait(handle)
    assert.match(last, /the result of job b, which is dead .* no disk/)
    assert.deepEqual(effects, [])
  }
})

test('a handler that looks at the status or the error goes on', async () => {
  for (const handle of [
    (jobs) => jobs,
    (jobs) => jobs.map(({ result, status }) => [result, status]),
    (jobs) => sum(jobs.filter((job) => !job.error)),
    (jobs) => jobs.length,
    async (jobs, ctx) => {
      await ctx.step('report', () => jobs.map((job) => job.status))
      await ctx.sleep('nap', '1h')
      return sum(jobs)
    },
  ]) {
    assert.equal((await afterWait(handle)).tags.at(-1), 'completed', String(handle))
  }
})

test('a handler that has seen one failure of a wait goes on', async () => {
  const handle = async (ctx) => {
    const jobs = await ctx.waitForJobs('all', ['a', 'b', 'c'])
    return [jobs.some((job) => job.status !== 'completed'), sum(jobs)]
  }
  assert.deepEqual((await attempts(handle, { parents: { ...parents, c: parents.b } })).last, [true, 1])
})

test('a dead job is still plain data', async () => {
  const plain = { id: 'b', status: 'dead', result: null, error: 'no disk' }
  const { last } = await afterWait(([, job]) => [structuredClone(job), inspect(job)])
  assert.deepEqual(last, [plain, inspect(plain)])
})
