import { drive } from "../common/driver.mjs";

const { Client, Worker } = await import(`${process.env.JOBQ_SDK}/js/sdk/src/index.js`);
const client = new Client();

await drive({
  enqueue: (payload) => client.enqueue("bench", payload),
  enqueueMany: (batch) => client.enqueueMany(batch.map((payload) => ({ type: "bench", payload }))),
  startWorker(handle, concurrency) {
    // Standard output is reserved for the protocol.
    const worker = new Worker(client, { concurrency, logger: { ...console, info: console.error } });
    worker.handle("bench", handle);
    worker.run();
  },
  // The harness reads the queue's table itself.
  unfinished: () => 0,
});
