/** A type's plugin: its state in each daemon, its grants and its version history. */

import type { Plugin, TypeRow } from '../../api/schema';
import { bytes, count, duration, shortCount, shortDigest } from '../../format';
import { Empty } from '../../ui/empty';
import { type Look, State, UNKNOWN } from '../../ui/status';
import { When } from '../../ui/time';
import { isIdle } from '../../versions';

const STATES: Record<string, Look> = {
  serving: { icon: 'completed', tone: 'ok' },
  present: { icon: 'pending', tone: 'quiet' },
  compiling: { icon: 'running', tone: 'run' },
  held: { icon: 'paused', tone: 'warn' },
  refused: { icon: 'warning', tone: 'warn' },
  broken: { icon: 'dead', tone: 'bad' },
  missing: { icon: 'dead', tone: 'bad' },
};

interface Props {
  row: TypeRow;
  /** The type's plugin in each daemon. */
  plugins: Plugin[];
}

export function PluginDetails({ row, plugins }: Props) {
  const { type, deployed } = row;
  const [plugin] = plugins;
  if (!plugin && deployed) {
    return <Empty title={`No daemon serves ${type}`}>It is deployed, but no running daemon has a ceiling for it and runs its jobs.</Empty>;
  }
  if (!plugin) {
    return (
      <Empty title={`No plugin serves ${type}`} command={`cp ${type}.wasm plugins/`}>
        Copy the plugin into the plugin directory, and the daemon will load it immediately.
      </Empty>
    );
  }
  const reasons = new Set(plugins.map(({ reason }) => reason));
  return (
    <>
      <section>
        <h2>{deployed ? 'Deployment' : 'Plugin'}</h2>
        <div class="scroll">
          <table>
            <thead>
              <tr>
                <th>Daemon</th>
                <th>State</th>
                <th>Version</th>
                <th class="number wide">Attempts</th>
                <th class="number">Since</th>
              </tr>
            </thead>
            <tbody>
              {plugins.map((one) => (
                <tr key={one.worker ?? ''}>
                  <th scope="row">{one.worker ?? 'none'}</th>
                  <td>
                    <PluginState plugin={one} />
                  </td>
                  <td>{one.digest ? <code title={one.digest}>{shortDigest(one.digest)}</code> : '–'}</td>
                  <td class="number wide">{one.attempts === null || isIdle(one) ? '–' : count(one.attempts)}</td>
                  <td class="number">{one.since && !isIdle(one) ? <When at={one.since} /> : '–'}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
        {[...reasons].map((reason) => reason && <pre class="error">{reason}</pre>)}
      </section>
      <div class="columns three">
        {deployed && plugin.versions.length === 0 ? <NewestVersion row={row} /> : <VersionList plugin={plugin} />}
        <Grants plugin={plugin} deployed={deployed} />
        <Limits plugin={plugin} />
      </div>
      {deployed && <p class="muted">A deployment's secrets aren't listed here.</p>}
    </>
  );
}

/** A daemon that refuses a new file keeps serving the version that it has. */
function PluginState({ plugin }: { plugin: Plugin }) {
  if (isIdle(plugin)) return <State icon="pending" tone="quiet" text="idle" />;
  const state = plugin.state === 'refused' && plugin.digest ? 'serving' : plugin.state;
  return <State {...(STATES[state] ?? UNKNOWN)} text={state} />;
}

function VersionList({ plugin }: { plugin: Plugin }) {
  return (
    <section>
      <h2>Versions</h2>
      {plugin.versions.length === 0 && <p class="nothing">No versions have run yet</p>}
      <ul class="versions">
        {plugin.versions.map((version) => (
          <li key={version.digest}>
            <code title={version.digest}>{shortDigest(version.digest)}</code>
            <When at={version.since} />
          </li>
        ))}
      </ul>
    </section>
  );
}

/** Daemons report only the versions of the types that they have loaded. */
function NewestVersion({ row: { type, digest } }: { row: TypeRow }) {
  return (
    <section>
      <h2>Newest version</h2>
      {digest && <code title={digest}>{shortDigest(digest)}</code>}
      <p class="muted">
        <code>jobq deployment list {type}</code> lists its versions.
      </p>
    </section>
  );
}

function Grants({ plugin, deployed }: { plugin: Plugin; deployed: boolean }) {
  const { http, tcp, dirs, env, secrets, enqueue } = plugin.grants;
  const rows: [string, string[]][] = [
    ['Directories', dirs],
    ['HTTP', http],
    ['TCP', tcp],
    ['Environment', env],
    ['Secrets', secrets],
    ['Can enqueue', enqueue],
  ];
  const given = rows.filter(([, values]) => values.length > 0);
  return (
    <section>
      <h2>Grants</h2>
      {given.length === 0 && <p class="nothing">No grants.{!deployed && ' The plugin can only access its payload.'}</p>}
      <dl class="facts">
        {given.map(([name, values]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>
              {values.map((value) => (
                <code key={value}>{value}</code>
              ))}
            </dd>
          </div>
        ))}
      </dl>
    </section>
  );
}

function Limits({ plugin }: { plugin: Plugin }) {
  const { timeout_ms, fuel, memory_bytes, max_attempts, concurrency } = plugin.limits;
  const rows: [string, string][] = [
    ['Timeout', duration(timeout_ms)],
    ['Memory', bytes(memory_bytes)],
    ['Fuel', fuel === null ? 'unlimited' : shortCount(fuel)],
    ['Max attempts', count(max_attempts)],
    ['Concurrency', concurrency === null ? "up to the daemon's slot count" : count(concurrency)],
  ];
  return (
    <section>
      <h2>Limits</h2>
      <dl class="facts">
        {rows.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
