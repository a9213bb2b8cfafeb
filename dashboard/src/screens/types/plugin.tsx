/** A type's plugin: its state in each daemon, its grants and its version history. */

import { ApiError, get, post } from '../../api/client';
import type { Plugin, PluginVersionState, Released, Types } from '../../api/schema';
import { bytes, count, duration, shortCount, shortDigest } from '../../format';
import { Action } from '../../ui/action';
import { ask } from '../../ui/dialog';
import { Empty } from '../../ui/empty';
import { Prose } from '../../ui/problem';
import { type Look, State, UNKNOWN } from '../../ui/status';
import { When } from '../../ui/time';
import type { Versions } from '../../versions';

const STATES: Record<string, Look> = {
  serving: { icon: 'completed', tone: 'ok' },
  present: { icon: 'pending', tone: 'quiet' },
  compiling: { icon: 'running', tone: 'run' },
  held: { icon: 'paused', tone: 'warn' },
  refused: { icon: 'warning', tone: 'warn' },
  broken: { icon: 'dead', tone: 'bad' },
  missing: { icon: 'dead', tone: 'bad' },
};

const VERSIONS: Record<PluginVersionState, Look> = {
  trial: { icon: 'info', tone: 'run' },
  good: { icon: 'completed', tone: 'ok' },
  quarantined: { icon: 'warning', tone: 'warn' },
};

interface Props {
  type: string;
  /** The type's plugin in each daemon. */
  plugins: Plugin[];
  versions: Versions;
}

/** Explains a quarantine, and offers to release the version. */
export function Quarantine({ type, plugins, versions: { quarantined, isRolledBack, serving } }: Props) {
  if (!quarantined) return null;
  const crashed = shortDigest(quarantined.digest);
  const reason = plugins.find((plugin) => plugin.reason)?.reason;
  return (
    <div class={`notice ${isRolledBack ? '' : 'outage'}`}>
      <div>
        <p>
          Version <code>{crashed}</code> crashed and was quarantined <When at={quarantined.since} />.{' '}
          {serving.length > 0 ? <>Jobs now run on <code>{serving.map(shortDigest).join(', ')}</code>.</> : 'Jobs will wait until another version is deployed.'}
        </p>
        {reason && (
          <details class="muted">
            <summary>Reason</summary>
            <Prose text={reason} />
          </details>
        )}
      </div>
      <Action needs="operate" run={() => askRelease(type, crashed)}>Release…</Action>
    </div>
  );
}

function askRelease(type: string, version: string): void {
  ask({
    title: `Release version ${version}?`,
    body: <p>This version will start a new trial and serve {type} again. Release it if something else caused the crashes. If they continue, it will be quarantined again.</p>,
    action: 'Release',
    run: async () => {
      // The daemon releases whichever version is the newest.
      const newest = (await get<Types>('v1/types')).types.find((row) => row.type === type)?.digest;
      if (!newest?.startsWith(version)) throw ApiError.invalid('another version has been deployed in the meantime');
      const { digest } = await post<Released>(`v1/plugins/${encodeURIComponent(type)}/release`);
      return `Released version ${shortDigest(digest)}`;
    },
  });
}

export function PluginDetails({ type, plugins, versions }: Props) {
  const [plugin] = plugins;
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
        <h2>Plugin</h2>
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
                  <td class="number wide">{one.attempts === null ? '–' : count(one.attempts)}</td>
                  <td class="number">{one.since ? <When at={one.since} /> : '–'}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
        {!versions.quarantined && [...reasons].map((reason) => reason && <pre class="error">{reason}</pre>)}
      </section>
      <div class="columns three">
        <VersionList plugin={plugin} />
        <Grants plugin={plugin} />
        <Limits plugin={plugin} />
      </div>
    </>
  );
}

/** A daemon that refuses a new file keeps serving the version that it has. */
function PluginState({ plugin }: { plugin: Plugin }) {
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
            <State {...VERSIONS[version.state]} text={version.state} />
            <code title={version.digest}>{shortDigest(version.digest)}</code>
            <When at={version.since} />
          </li>
        ))}
      </ul>
      {plugin.trial && (
        <p class="muted">
          On trial until it completes a job. Crashes: {plugin.trial.bad_attempts} that count, {plugin.trial.bad_untrusted} on untrusted jobs.
        </p>
      )}
    </section>
  );
}

function Grants({ plugin }: { plugin: Plugin }) {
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
      {given.length === 0 && <p class="nothing">No grants. The plugin can only access its payload.</p>}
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
