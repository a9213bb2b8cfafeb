/** The daemons that work on this queue. */

import { post } from '../api/client';
import type { Daemon, Plugin } from '../api/schema';
import { count, shortDigest } from '../format';
import { useResource } from '../resource';
import { status } from '../status';
import { act, ask } from '../ui/dialog';
import { Empty } from '../ui/empty';
import { Loaded } from '../ui/loaded';
import { State } from '../ui/status';
import { Age, When } from '../ui/time';

export function Daemons() {
  const plugins = useResource<{ plugins: Plugin[] }>('/v1/plugins', 5_000);
  return (
    <section>
      <header class="bar">
        <h1>Daemons</h1>
      </header>
      <Loaded from={status}>
        {({ daemons }) =>
          daemons.length === 0 ? (
            <Empty title="No daemon runs" command="jobq run">
              Jobs wait until one is started:
            </Empty>
          ) : (
            <div class="scroll">
              <table>
                <thead>
                  <tr>
                    <th>Daemon</th>
                    <th class="number">Slots busy</th>
                    <th class="load wide">
                      <span class="offscreen">Load</span>
                    </th>
                    <th class="number">Last seen</th>
                    <th class="number wide">Started</th>
                    <th class="number wide">Process</th>
                    <th class="wide">Versions</th>
                    <th>
                      <span class="offscreen">Actions</span>
                    </th>
                  </tr>
                </thead>
                <tbody>
                  {daemons.map((daemon) => (
                    <tr key={daemon.worker} data-row>
                      <th scope="row">
                        {daemon.worker}
                        {daemon.drained_at && <State icon="paused" tone="warn" text="quiet" />}
                      </th>
                      <td class="number">
                        {count(daemon.busy)}
                        <span class="muted"> / {count(daemon.slots)}</span>
                      </td>
                      <td class="load wide">
                        <meter max={daemon.slots} value={daemon.busy} aria-label={`Load of ${daemon.worker}`} />
                      </td>
                      <td class="number">
                        <When at={daemon.seen_at} />
                      </td>
                      <td class="number wide">
                        <Age since={daemon.started_at} /> ago
                      </td>
                      <td class="number wide">{daemon.pid}</td>
                      <td class="main wide">
                        <Versions plugins={(plugins.data.value?.plugins ?? []).filter((plugin) => plugin.worker === daemon.worker)} />
                      </td>
                      <td class="buttons">
                        <button type="button" onClick={() => (daemon.drained_at ? act(() => resume(daemon)) : askQuiet(daemon))}>
                          {daemon.drained_at ? 'Resume' : 'Quiet…'}
                        </button>
                      </td>
                    </tr>
                  ))}
                </tbody>
              </table>
            </div>
          )
        }
      </Loaded>
    </section>
  );
}

const pathOf = ({ worker }: Daemon) => `/v1/daemons/${encodeURIComponent(worker)}`;

async function resume(daemon: Daemon): Promise<string> {
  await post(`${pathOf(daemon)}/resume`);
  return `${daemon.worker} claims jobs again`;
}

function askQuiet(daemon: Daemon): void {
  ask({
    title: `Quiet ${daemon.worker}?`,
    body: <p>It finishes the jobs that it runs and claims no others, until somebody resumes or restarts it.</p>,
    action: 'Quiet',
    run: async () => {
      await post(`${pathOf(daemon)}/quiet`);
      return `${daemon.worker} claims no more jobs`;
    },
  });
}

/** Which version of each plugin serves there. */
function Versions({ plugins }: { plugins: Plugin[] }) {
  return (
    <>
      {plugins.map(({ type, digest }) => (
        <a key={type} class="label" href={`/types?type=${encodeURIComponent(type)}`}>
          {type} {digest && <code>{shortDigest(digest).slice(0, 7)}</code>}
        </a>
      ))}
    </>
  );
}
