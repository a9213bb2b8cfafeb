// jobq's client for Node: a producer and an external worker, in one process or in two, and the daemon beside them over HTTP.

import { performance } from "node:perf_hooks";
import {
  Deliveries, enqueueAll, isProducer, outstanding, payload, produce, producerApart, report, secondsUntilCompleted, setting,
  startProducer,
} from "../common/driver.mjs";

const { Client, Worker } = await import(`${process.env.JOBQ_CLIENTS}/node/src/index.js`);

const CONCURRENCY = 64;

const client = new Client();
const enqueue = () => enqueueAll((number) => client.enqueue("noop", payload(number)));
if (isProducer) await produce(enqueue);

const deliveries = new Deliveries();
// Its first line would stand before the result.
const logger = { ...console, info: () => {} };
const worker = new Worker(new Client(), { concurrency: CONCURRENCY, logger });
worker.handle("noop", (job) => deliveries.record(job.payload));
worker.run();

const begin = producerApart ? await startProducer() : enqueue;
const started = performance.now();
await begin();
const completed = async () => (await client.request("GET", "/v1/status")).completed;
const seconds = await secondsUntilCompleted(started, deliveries, completed);

report({
  peer: "jobq-node",
  versions: [`Node ${process.versions.node}`],
  durability: `WAL, synchronous=${setting.toUpperCase()}`,
  seconds,
  deliveries,
  notes: `${producerApart ? "a producer process and a worker process" : "one process"}, ${outstanding} enqueues at once (the client batches them), 1 external worker with concurrency ${CONCURRENCY}`,
});
