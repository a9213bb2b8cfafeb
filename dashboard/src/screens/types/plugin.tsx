/** The plugin of a type: what serves in each daemon, what it may do, and which versions there were. */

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

/** Explains a quarantine, and offers to end it. */
export function Quarantine({ type, plugins, versions: { quarantined, isRolledBack, serving } }: Props) {
  if (!quarantined) return null;
  const crashed = shortDigest(quarantined.digest);
  const reason = plugins.find((plugin) => plugin.reason)?.reason;
  return (
    <div class={`notice ${isRolledBack ? '' : 'outage'}`}>
      <div>
        <p>
          Version <code>{crashed}</code> crashed and was quarantined <When at={quarantined.since} />.{' '}
          {serving.length > 0 ? <>Jobs run on <code>{serving.map(shortDigest).join(', ')}</code>.</> : 'Jobs wait until another version is deployed.'}
        </p>
        {reason && (
          <details class="muted">
            <summary>Why</summary>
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
    body: <p>It serves {type} again, on a new trial. Do this if the crashes had another cause. If they continue, it is quarantined again.</p>,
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
        Put its file into the plugin directory; the daemon loads it at once.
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
      {plugin.versions.length === 0 && <p class="nothing">None has run yet</p>}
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
          On trial: {plugin.trial.good} good, {plugin.trial.bad_in_a_row} bad in a row.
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
    ['Variables', env],
    ['Secrets', secrets],
    ['May enqueue', enqueue],
  ];
  const given = rows.filter(([, values]) => values.length > 0);
  return (
    <section>
      <h2>Grants</h2>
      {given.length === 0 && <p class="nothing">Sees its payload and nothing else</p>}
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
    ['Attempts', count(max_attempts)],
    ['At once', concurrency === null ? 'the slots of the daemon' : count(concurrency)],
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
