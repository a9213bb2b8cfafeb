import { Queue, Worker } from "bullmq";
import { drive, version } from "../common/driver.mjs";

const connection = { path: process.env.REDIS_SOCKET, maxRetriesPerRequest: null };
const queue = new Queue("bench", { connection });
await queue.waitUntilReady();

await drive({
  versions: [version("bullmq"), version("ioredis")],
  enqueue: (data) => queue.add("bench", data),
  enqueueMany: (batch) => queue.addBulk(batch.map((data) => ({ name: "bench", data }))),
  startWorker: (handle, concurrency) =>
    new Worker("bench", (job) => handle(job.data), { connection, concurrency }).waitUntilReady(),
  unfinished: () => queue.getJobCountByTypes("waiting", "active", "delayed", "failed"),
});
