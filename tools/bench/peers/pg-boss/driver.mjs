// The worker is woken by NOTIFY, fetches a batch, and runs its jobs concurrently.

import { PgBoss } from "pg-boss";
import { drive, settings, version } from "../common/driver.mjs";

const { PGHOST: host, PGUSER: user, PGDATABASE: database } = process.env;
const boss = new PgBoss({ host, user, database, max: settings.connections, useListenNotify: true });
boss.on("error", console.error);
await boss.start();
await boss.createQueue("bench", { notify: true });

const polling = { burstWhenBatchFull: true, pollingIntervalSeconds: 0.5, notifyPollingIntervalSeconds: 0.5 };

await drive({
  versions: [version("pg-boss")],
  enqueue: (data) => boss.send("bench", data),
  enqueueMany: (batch) => boss.insert("bench", batch.map((data) => ({ data }))),
  startWorker: (handle, batchSize) =>
    boss.work("bench", { batchSize, ...polling }, async (jobs) => {
      await Promise.all(jobs.map((job) => handle(job.data)));
    }),
  unfinished: async () =>
    (await boss.getDb().executeSql("SELECT FROM pgboss.job WHERE state <> 'completed' LIMIT 1")).rows.length,
});
