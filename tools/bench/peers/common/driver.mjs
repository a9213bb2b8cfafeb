// The producer and the worker of every Node driver. ../README.md describes the protocol.

import { readFileSync } from "node:fs";
import { Agent, request } from "node:http";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

export const settings = JSON.parse(process.argv[2]);

const commands = () => createInterface({ input: process.stdin });
const reply = (value) => process.stdout.write(`${JSON.stringify(value)}\n`);

/** Runs this process in its role, until standard input is closed. */
export async function drive(queue) {
  await (settings.role === "producer" ? produce(queue) : work(queue));
  process.exit(0);
}

/** Returns the name and the installed version of one of the driver's packages. */
export function version(name) {
  const manifest = join(process.argv[1], "..", "node_modules", name, "package.json");
  return `${name} ${JSON.parse(readFileSync(manifest)).version}`;
}

async function produce({ enqueue, enqueueMany, versions = [] }) {
  const { callers, batch, payload, number_field } = settings;
  let next = 0;
  const nextPayload = () => ({ ...payload, [number_field]: next++ });
  const caller = async (total) => {
    while (next < total) {
      if (batch === 1) await enqueue(nextPayload());
      else await enqueueMany(Array.from({ length: Math.min(batch, total - next) }, nextPayload));
    }
  };

  reply([...versions, `Node ${process.versions.node}`]);
  for await (const total of commands()) {
    await Promise.all(Array.from({ length: callers }, () => caller(Number(total))));
    reply(true);
  }
}

async function work({ startWorker, unfinished }) {
  const handled = [];
  const job = settings.job && (await import(settings.job));
  await startWorker(async ({ n, notify }) => {
    if (job) await job.handle({ n });
    if (notify) await post(notify, { n });
    handled.push(n);
  }, settings.concurrency);

  reply(true);
  for await (const total of commands()) {
    while (handled.length < Number(total) || (await unfinished())) await sleep(5);
    reply(true);
  }
  reply(handled.sort((a, b) => a - b).every((n, index) => n === index));
}

const agent = new Agent({ keepAlive: true });

function post(url, body) {
  return new Promise((resolve, reject) => {
    request(url, { method: "POST", agent }, (response) => response.resume().on("end", resolve))
      .on("error", reject)
      .end(JSON.stringify(body));
  });
}
