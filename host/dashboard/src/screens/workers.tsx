/** The daemons and external workers that run this queue's jobs. */

import { post } from '../api/client';
import type { Daemon, Plugin, Plugins, Workers as WorkerList } from '../api/schema';
import { count, shortDigest } from '../format';
import { typeHref } from '../links';
import { isPattern } from '../patterns';
import { CACHED_MS } from '../repeat';
import { useResource } from '../resource';
import { status } from '../status';
import { Action } from '../ui/action';
import { ask } from '../ui/dialog';
import { Empty } from '../ui/empty';
import { Loaded } from '../ui/loaded';
import { State } from '../ui/status';
import { When } from '../ui/time';

/** How many plugins are named for each daemon, which may have loaded over a hundred deployed types. */
const LISTED_PLUGINS = 20;

export function Workers() {
  return (
    <>
      <header class="bar">
        <h1>Workers</h1>
      </header>
      <section>
        <h2>Daemons</h2>
        <Loaded from={status}>
          {({ daemons }) => (daemons.length === 0 ? <Empty title="No daemon is running" command="jobq run" /> : <Daemons daemons={daemons} />)}
        </Loaded>
      </section>
      <ExternalWorkers />
    </>
  );
}

function Daemons({ daemons }: { daemons: Daemon[] }) {
  const plugins = useResource<Plugins>('v1/plugins', 5_000).data.value?.plugins ?? [];
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            <th>Name</th>
            <th class="number">Busy slots</th>
            <th class="load wide">
              <span class="offscreen">Load</span>
            </th>
            <th class="number">Last seen</th>
            <th class="number wide">Started</th>
            <th class="number wide">PID</th>
            <th class="wide">Versions</th>
            <th>
              <span class="offscreen">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {daemons.map((daemon) => (
            <DaemonRow key={daemon.worker} daemon={daemon} plugins={plugins.filter(({ worker }) => worker === daemon.worker)} />
          ))}
        </tbody>
      </table>
      {daemons.map((daemon) => (
        <SettingsProblems key={daemon.worker} daemon={daemon} />
      ))}
    </div>
  );
}

/** Why a daemon's saved settings aren't in effect. */
function SettingsProblems({ daemon: { worker, settings_problems } }: { daemon: Daemon }) {
  if (settings_problems.length === 0) return null;
  return (
    <pre class="error" tabIndex={0} aria-label={`Problems with the settings of ${worker}`}>
      {settings_problems.map(({ message }) => `${worker}: ${message}`).join('\n')}
    </pre>
  );
}

function DaemonRow({ daemon, plugins }: { daemon: Daemon; plugins: Plugin[] }) {
  const { worker, paused_at, busy, slots } = daemon;
  return (
    <tr data-row>
      <th scope="row">
        {worker} {paused_at && <State icon="paused" tone="warn" text="paused" />}
      </th>
      <td class="number">
        {count(busy)}
        <span class="muted"> / {count(slots)}</span>
      </td>
      <td class="load wide">
        <meter max={slots} value={busy} aria-label={`Load of ${worker}`} />
      </td>
      <td class="number">
        <When at={daemon.seen_at} />
      </td>
      <td class="number wide">
        <When at={daemon.started_at} />
      </td>
      <td class="number wide">{daemon.pid}</td>
      <td class="main wide">
        <Served plugins={plugins} />
      </td>
      <td class="buttons">
        <Action needs="operate" run={() => (paused_at ? resume(worker) : askPause(worker))}>
          {paused_at ? 'Resume' : 'Pause…'}
        </Action>
      </td>
    </tr>
  );
}

/** The versions that a daemon has loaded, and the patterns whose deployed types it loads on demand. */
function Served({ plugins }: { plugins: Plugin[] }) {
  const served = plugins.filter(({ type, digest }) => digest || isPattern(type));
  const others = served.length - LISTED_PLUGINS;
  return (
    <>
      {served.slice(0, LISTED_PLUGINS).map(({ type, digest }) => (
        <a key={type} class="label" href={typeHref(type)}>
          {type} {digest && <code>{shortDigest(digest)}</code>}
        </a>
      ))}
      {others > 0 && <small>and {count(others)} more</small>}
    </>
  );
}

const daemonPath = (name: string) => `v1/daemons/${encodeURIComponent(name)}`;

async function resume(name: string): Promise<string> {
  await post(`${daemonPath(name)}/resume`);
  return `Resumed ${name}`;
}

function askPause(name: string): void {
  ask({
    title: `Pause ${name}?`,
    body: <p>The daemon will finish its running jobs, but won't claim new ones until you resume or restart it.</p>,
    action: 'Pause',
    run: async () => {
      await post(`${daemonPath(name)}/pause`);
      return `${name} has stopped claiming jobs`;
    },
  });
}

/** `type` limits the list to the workers that claim it. */
export function ExternalWorkers({ type }: { type?: string }) {
  const listed = useResource<WorkerList>('v1/workers', 2_000, () => CACHED_MS);
  return (
    <section>
      <h2>External workers</h2>
      <Loaded from={listed}>
        {(data) => {
          const workers = data.workers.filter(({ types }) => type === undefined || types.includes(type));
          if (workers.length === 0) return <p class="nothing">No workers have connected in the last few minutes.</p>;
          return <WorkerTable workers={workers} />;
        }}
      </Loaded>
    </section>
  );
}

function WorkerTable({ workers }: WorkerList) {
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            <th>Name</th>
            <th class="number">Running</th>
            <th class="number">Last seen</th>
            <th class="wide">Types</th>
          </tr>
        </thead>
        <tbody>
          {workers.map(({ name, types, running, last_seen }) => (
            <tr key={name}>
              <th scope="row">
                {name}
                <small class="narrow cut">{types.join(', ')}</small>
              </th>
              <td class="number">{count(running)}</td>
              <td class="number">
                <When at={last_seen} />
              </td>
              <td class="main wide">
                {types.map((type) => (
                  <a key={type} class="label" href={typeHref(type)}>
                    {type}
                  </a>
                ))}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
