/** Which version of a type's plugin is serving. */

import type { Plugin, TypeRow } from './api/schema';
import { matches } from './patterns';

export interface Versions {
  /** The digests that the daemons serve. `TypeRow.digest` is the newest version, which they may not have loaded yet. */
  serving: string[];
  /** Whether the type is deployed, and daemons will load it when it has a job. They don't report its versions until then. */
  isIdle: boolean;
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

export function versionsOf(row: TypeRow, plugins: Plugin[]): Versions {
  const own = pluginsOf(row, plugins);
  const serving = [...new Set(own.flatMap(({ digest }) => digest ?? []))];
  return { serving, isIdle: own.length > 0 && own.every(isIdle) };
}
