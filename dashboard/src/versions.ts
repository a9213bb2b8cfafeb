/** Which version of a type's plugin is serving, and the state of the newest one. */

import type { Plugin, TypeRow, Version } from './api/schema';

/** The period that `error_rate` covers. */
const ERROR_RATE_MS = 3_600_000;

export interface Versions {
  /** The digests that the daemons serve. `TypeRow.digest` is the newest version, which may have crashed. */
  serving: string[];
  /** The newest version, if it is quarantined. */
  quarantined: Version | undefined;
  /** Whether an earlier version has taken over from the quarantined one. */
  isRolledBack: boolean;
  /** Whether the error rate includes the crashes of a version that is no longer serving. */
  isErrorRateOutdated: boolean;
}

export function versionsOf(row: TypeRow, plugins: Plugin[], now: number): Versions {
  const own = plugins.filter((plugin) => plugin.type === row.type);
  const serving = [...new Set(own.flatMap(({ digest }) => digest ?? []))];
  const crashed = (own[0]?.versions ?? []).filter(({ state }) => state === 'quarantined');
  const replaced = serving.length > 0 ? crashed.filter(({ digest }) => !serving.includes(digest)) : [];
  const isNewest = ({ digest }: Version) => digest === row.digest;
  return {
    serving,
    quarantined: crashed.find(isNewest),
    isRolledBack: replaced.some(isNewest),
    isErrorRateOutdated: replaced.some(({ since }) => now - Date.parse(since) < ERROR_RATE_MS),
  };
}

/** Occasional failures are normal, and even frequent ones aren't an outage once retries have fixed them all. */
export function errorSeverity({ error_rate, failed, dead }: TypeRow, { isErrorRateOutdated }: Versions): 'bad' | 'warn' | null {
  if (error_rate === null || error_rate < 0.1 || isErrorRateOutdated) return null;
  return error_rate >= 0.5 && failed + dead > 0 ? 'bad' : 'warn';
}
