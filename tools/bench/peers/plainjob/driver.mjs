// A plainjob worker runs one job at a time, so concurrency takes several workers.

import Database from "better-sqlite3";
import { better, defineQueue, defineWorker, JobStatus } from "plainjob";
import { drive, version } from "../common/driver.mjs";

const logger = { debug() {}, info() {}, warn() {}, error: console.error };
const database = new Database("plainjob.db");
const queue = defineQueue({ connection: better(database), logger });
database.pragma("synchronous = FULL");
database.pragma("busy_timeout = 60000");

await drive({
  versions: [version("plainjob")],
  enqueue: (payload) => queue.add("bench", payload),
  enqueueMany: (batch) => queue.addMany("bench", batch),
  startWorker(handle, concurrency) {
    // Together, idle workers poll once per millisecond.
    const options = { queue, logger, pollIntervall: concurrency };
    for (let i = 0; i < concurrency; i++) defineWorker("bench", (job) => handle(JSON.parse(job.data)), options).start();
  },
  unfinished: () => queue.countJobs() - queue.countJobs({ status: JobStatus.Done }),
});
