/** Which version of a type's plugin is serving, and the state of the newest one. */

import type { Plugin, TypeRow, Version } from './api/schema';
import { matches } from './patterns';

/** The period that `error_rate` covers. */
const ERROR_RATE_MS = 3_600_000;

export interface Versions {
  /** The digests that the daemons serve. `TypeRow.digest` is the newest version, which may have crashed. */
  serving: string[];
  /** Whether the type is deployed, and daemons will load it when it has a job. They don't report its versions until then. */
  isIdle: boolean;
  /** The digest of the newest version, if it is quarantined and a daemon reports on the type. */
  quarantined: string | null;
  /** Whether an earlier version has taken over from the quarantined one. */
  isRolledBack: boolean;
  /** Whether the error rate includes the crashes of a version that is no longer serving. */
  isErrorRateOutdated: boolean;
}

/** Each daemon's report on a type. If a daemon hasn't loaded a deployed type, the longest matching pattern stands for it. */
export function pluginsOf(row: TypeRow, plugins: Plugin[]): Plugin[] {
  const own = plugins.filter(({ type }) => type === row.type);
  if (!row.deployed) return own;
  const matching = plugins.filter(({ type }) => matches(type, row.type));
  for (const plugin of matching.sort((a, b) => b.type.length - a.type.length)) {
    if (!own.some(({ worker }) => worker === plugin.worker)) own.push(plugin);
  }
  return own;
}

/** Whether a daemon would run a deployed type, but hasn't loaded it. */
export function isIdle({ state, digest }: Plugin): boolean {
  return state === 'serving' && digest === null;
}

export function versionsOf(row: TypeRow, plugins: Plugin[], now: number): Versions {
  const own = pluginsOf(row, plugins);
  const serving = [...new Set(own.flatMap(({ digest }) => digest ?? []))];
  const crashed = (own[0]?.versions ?? []).filter(({ state }) => state === 'quarantined');
  const replaced = serving.length > 0 ? crashed.filter(({ digest }) => !serving.includes(digest)) : [];
  const isNewest = ({ digest }: Version) => digest === row.digest;
  return {
    serving,
    isIdle: own.length > 0 && own.every(isIdle),
    quarantined: own.length > 0 && row.version === 'quarantined' ? row.digest : null,
    isRolledBack: replaced.some(isNewest),
    isErrorRateOutdated: replaced.some(({ since }) => now - Date.parse(since) < ERROR_RATE_MS),
  };
}

/** Occasional failures are normal, and even frequent ones aren't an outage once retries have fixed them all. */
export function errorSeverity({ error_rate, failed, dead }: TypeRow, { isErrorRateOutdated }: Versions): 'bad' | 'warn' | null {
  if (error_rate === null || error_rate < 0.1 || isErrorRateOutdated) return null;
  return error_rate >= 0.5 && failed + dead > 0 ? 'bad' : 'warn';
}
