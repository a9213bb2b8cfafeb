// Uses the batching options that graphile-worker's performance guide recommends.

import { Logger, makeWorkerUtils, run, runMigrations } from "graphile-worker";
import pg from "pg";
import { drive, settings, version } from "../common/driver.mjs";

const pgPool = new pg.Pool({ max: settings.connections });
pgPool.on("error", console.error);
pgPool.on("connect", (client) => client.on("error", console.error));
const logger = new Logger(() => (level, message) => level === "error" && console.error(message));
await runMigrations({ pgPool, logger });
const utils = await makeWorkerUtils({ pgPool, logger });

await drive({
  versions: [version("graphile-worker")],
  enqueue: (payload) => utils.addJob("bench", payload),
  enqueueMany: (batch) => utils.addJobs(batch.map((payload) => ({ identifier: "bench", payload }))),
  startWorker(bench, concurrentJobs) {
    const worker = { concurrentJobs, localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 };
    return run({ pgPool, logger, noHandleSignals: true, taskList: { bench }, preset: { worker } });
  },
  // Completed jobs are deleted.
  unfinished: async () => (await pgPool.query("SELECT FROM graphile_worker._private_jobs LIMIT 1")).rowCount,
});
