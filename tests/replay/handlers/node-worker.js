import { runWorkflow } from './workflow.js'

const { Client, SignalTimeout, Worker } = await import(`${process.env.CLIENTS}/node/src/index.js`)

const worker = new Worker(new Client(), { concurrency: 8 })
worker.handle('node-worker', (job) => runWorkflow(job.payload, job, job.id, SignalTimeout))
await worker.run()
