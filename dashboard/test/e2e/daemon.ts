/** A real daemon with the plugins that ship, in a directory of its own. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

const PLUGINS = resolve(import.meta.dirname, '../../../plugins');
/** Compiled plugins, for the next daemon. */
const CACHE = resolve(import.meta.dirname, '../../node_modules/.cache/jobq');

const settings = (port: number) => `
[server]
listen = "127.0.0.1:${port}"

[worker]
concurrency = 5

[plugins]
cache_dir = ${JSON.stringify(CACHE)}

[defaults]
backoff = { base = "1h", max = "1h", jitter = 0.0 }

[jobs.flaky]
timeout = "2m"

[jobs.webhook]
http = ["https://hooks.example.com"]

[schedules.nightly]
type = "flaky"
payload = { message = "from the schedule" }
cron = "30 2 * * *"
`;

export class Daemon {
  readonly url: string;
  readonly #directory: string;
  #process: ChildProcess | undefined;

  private constructor(port: number) {
    this.url = `http://127.0.0.1:${port}`;
    this.#directory = mkdtempSync(join(tmpdir(), 'jobq-dashboard-'));
    writeFileSync(join(this.#directory, 'jobq.toml'), settings(port));
    for (const type of ['flaky', 'send_email', 'webhook']) {
      cpSync(join(PLUGINS, `${type}.wasm`), join(this.#directory, 'plugins', `${type}.wasm`));
    }
  }

  static async create(): Promise<Daemon> {
    const daemon = new Daemon(await reservePort());
    await daemon.start();
    return daemon;
  }

  /** Returns when the plugins are loaded. */
  async start(): Promise<void> {
    const binary = process.env.JOBQ;
    if (!binary) throw new Error('set JOBQ to the path of a jobq binary');
    const child = spawn(resolve(binary), ['run'], { cwd: this.#directory, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#process = child;
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text: Buffer) => (output += text.toString()));
    while (!(await isReady(this.url))) {
      if (child.exitCode !== null) throw new Error(`the daemon ended with ${child.exitCode}:\n${output}`);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }

  async stop(): Promise<void> {
    const child = this.#process;
    if (!child || child.exitCode !== null) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    // The second signal ends running attempts at once.
    child.kill('SIGTERM');
    child.kill('SIGTERM');
    await ended;
  }

  async remove(): Promise<void> {
    await this.stop();
    rmSync(this.#directory, { recursive: true });
  }

  /** Adds a job and returns its id. */
  async enqueue(payload: unknown, options: Record<string, unknown> = {}): Promise<string> {
    const { id } = await this.post<{ id: string }>('/v1/jobs', { type: 'flaky', payload, ...options });
    return id;
  }

  /** Adds a job and returns its id when it has ended. */
  async run(payload: unknown, options: Record<string, unknown> = {}): Promise<string> {
    const id = await this.enqueue(payload, options);
    await this.get(`/v1/jobs/${id}?wait=60s`);
    return id;
  }

  async get<T>(path: string): Promise<T> {
    return parseBody(await fetch(this.url + path));
  }

  async post<T>(path: string, body: unknown): Promise<T> {
    return parseBody(
      await fetch(this.url + path, { method: 'POST', body: JSON.stringify(body), headers: { 'Content-Type': 'application/json' } }),
    );
  }
}

async function parseBody<T>(response: Response): Promise<T> {
  if (!response.ok) throw new Error(`${response.status}: ${await response.text()}`);
  return (await response.json()) as T;
}

async function isReady(url: string): Promise<boolean> {
  try {
    return (await fetch(`${url}/readyz`)).ok;
  } catch {
    return false;
  }
}

/** Reserves a port until this process exits. Node can't bind without listening, so an idle connection holds it. */
async function reservePort(): Promise<number> {
  const server = createServer((socket) => socket.unref()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  connect(port, '127.0.0.1').unref();
  await once(server, 'connection');
  server.close();
  return port;
}
