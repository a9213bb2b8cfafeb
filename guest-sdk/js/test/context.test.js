import assert from 'node:assert/strict'
import { test } from 'node:test'
import { attempt, fake } from '../testing.js'

test('the attempt has its times, limits and environment', () => {
  const ctx = fake({ enqueuedAt: new Date(1000), timeoutMs: 5000, env: { TOKEN: 'abc' }, fuelLimit: undefined })
  assert.deepEqual(
    [ctx.enqueuedAt, ctx.timeoutMs, ctx.memoryLimit, ctx.fuelLimit, ctx.env.TOKEN],
    [new Date(1000), 5000, 134_217_728, undefined, 'abc'],
  )
  assert.ok(ctx.startedAt instanceof Date && ctx.scheduledAt instanceof Date)
})

test('a follow-up job has the options of the Node client', () => {
  const ctx = fake()
  const payload = { to: 'a' }
  assert.equal(ctx.enqueue('mail', payload, { in: '1m', key: 'k', uniqueFor: 5000, tags: { a: 'b' } }), 'follow-up 1')
  payload.to = 'changed later'
  ctx.enqueue('mail')
  assert.deepEqual(ctx.followUps, [
    { type: 'mail', payload: { to: 'a' }, in: 60_000, key: 'k', uniqueFor: '5000ms', tags: { a: 'b' } },
    { type: 'mail', payload: {} },
  ])
})

test('an invalid follow-up job is refused', () => {
  const { enqueue } = fake()
  assert.throws(() => enqueue({ jobType: 'mail', payload: {} }), /call `ctx.enqueue\(type, payload, options\)`/)
  assert.throws(() => enqueue('mail', () => {}), /cannot be written as JSON/)
  assert.throws(() => enqueue('mail', {}, { priority: '5' }), /`priority` must be an integer/)
  assert.throws(() => enqueue('mail', {}, { delayMs: 5 }), /no option delayMs/)
  assert.throws(() => enqueue('mail', {}, { in: 5, at: new Date() }), /cannot be used together/)
})

test('progress is bounded', () => {
  const ctx = fake()
  for (const percent of [-5, 50.4, 400, Number.NaN]) ctx.progress(percent, 'at work')
  assert.deepEqual(
    ctx.shown.map(([percent]) => percent),
    [0, 50, 100, 0],
  )
})

test('files are read, written and listed', () => {
  const ctx = fake({ files: { '/data/in/b/c.txt': '', '/data/in/a.txt': 'é' } })
  assert.equal(ctx.readFile('/data/in/a.txt', 'utf8'), 'é')
  assert.deepEqual(ctx.readFile('/data/in/a.txt'), new Uint8Array([0xc3, 0xa9]))
  ctx.writeFile('/data/out.txt', new Uint8Array([104, 105]))
  assert.equal(ctx.files['/data/out.txt'], 'hi')
  assert.deepEqual(
    [ctx.readDir('/data'), ctx.readDir('/data/in')],
    [
      ['in', 'out.txt'],
      ['a.txt', 'b'],
    ],
  )
  assert.throws(() => ctx.readFile('/data/none'), {
    code: 'ENOENT',
    message: "ENOENT: no such file or directory, open '/data/none'",
  })
  assert.throws(() => ctx.readDir('/none'), { code: 'ENOENT' })
  assert.throws(() => ctx.readFile('/data/in/a.txt', 'latin1'), /utf8, not latin1/)
})

test('a fake keeps the files of the attempt before', async () => {
  const first = fake({ files: { '/data/a': '1' } })
  first.writeFile('/data/b', '2')
  assert.deepEqual((await attempt((_, ctx) => ctx.readDir('/data'), {}, fake({ after: first }))).val, ['a', 'b'])
})
