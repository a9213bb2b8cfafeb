import { runWorkflow } from './workflow.js'

const client = await import(`${process.env.CLIENTS}/node/src/index.js`)

function handle(job) {
  return runWorkflow(job.payload, job, {
    SignalTimeout: client.SignalTimeout,
    StepFailed: client.StepFailed,
    fatal: (message) => new client.Fatal(message),
    retryAfter: (message, after) => new client.Retry(message, { after }),
    snooze: (delay) => new client.Snooze(delay),
    // Workers have no `stepOnce`.
    stepOnce: (name, work) => job.step(name, work, { tries: 1 }),
    log: (line) => job.log(line),
  })
}

const worker = new client.Worker(new client.Client(), { concurrency: 8 })
worker.handle('node-worker', handle)
await worker.run()
