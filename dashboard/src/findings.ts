/** What is wrong now, in words: the first thing on the first screen. */

import type { DeadGroup, Plugin, Schedule, Status, TypeRow } from './api/schema';
import { age, duration, percent, plural, shortDigest } from './format';

export interface Finding {
  /** Names it while its text changes. */
  key: string;
  /** `bad` needs somebody now, `warn` soon, `info` is good to know. */
  severity: 'bad' | 'warn' | 'info';
  text: string;
  /** What a plugin, an error or a person said about it. */
  detail?: string;
  /** Where to look. */
  href?: string;
  /** What to run in a terminal. */
  command?: string;
  /** The job type (`*`: all) that can be resumed. */
  resume?: string;
  /** Dead jobs that can be retried together. */
  group?: DeadGroup;
}

export interface Observed {
  status: Status;
  types: TypeRow[];
  plugins: Plugin[];
  schedules: Schedule[];
  dead: DeadGroup[];
  now: number;
}

/** A due job that has waited longer is worth a line. */
const LONG_WAIT_MS = 60_000;
/** A daemon reports at least every 30 s. */
const SILENT_MS = 45_000;
/** A new version reaches the daemons one by one. */
const SWAP_MS = 60_000;
const FAILING = 0.1;
const FAILING_BADLY = 0.5;
/** Jobs that died earlier are history, not news. */
const RECENT_MS = 24 * 3_600_000;
const JUST_NOW_MS = 3_600_000;
const MAX_GROUPS = 3;

const ORDER = { bad: 0, warn: 1, info: 2 };

export function findings(observed: Observed): Finding[] {
  const found = [
    ...daemons(observed),
    ...plugins(observed),
    ...mixed(observed),
    ...died(observed),
    ...failing(observed),
    ...pauses(observed),
    ...waiting(observed),
    ...schedules(observed),
    ...trials(observed),
  ];
  return found.sort((a, b) => ORDER[a.severity] - ORDER[b.severity]);
}

/** `: 12 jobs wait`, or nothing. */
function waiters(jobs: number): string {
  return jobs === 0 ? '' : `: ${plural(jobs, 'job')} ${jobs === 1 ? 'waits' : 'wait'}`;
}

const typeHref = (type: string) => `/types?type=${encodeURIComponent(type)}`;

function daemons({ status, now }: Observed): Finding[] {
  if (status.daemons.length === 0) {
    return [{ key: 'daemons', severity: 'bad', text: `No daemon runs${waiters(status.pending)}`, command: 'jobq run' }];
  }
  return status.daemons.flatMap((daemon): Finding[] => {
    const silent = now - Date.parse(daemon.seen_at);
    const found = { key: `daemon ${daemon.worker}`, href: '/daemons' };
    if (silent >= SILENT_MS) return [{ ...found, severity: 'bad', text: `Daemon ${daemon.worker} has been silent for ${age(silent)}` }];
    if (!daemon.drained_at) return [];
    const quiet = age(now - Date.parse(daemon.drained_at));
    return [{ ...found, severity: 'warn', text: `Daemon ${daemon.worker} has been quiet for ${quiet} and claims no jobs` }];
  });
}

/** Types of which the daemons serve different versions. */
function mixed({ plugins, now }: Observed): Finding[] {
  const settled = plugins.filter(({ digest, since }) => digest && since && now - Date.parse(since) >= SWAP_MS);
  return [...new Set(settled.map(({ type }) => type))].flatMap((type): Finding[] => {
    const served = settled.filter((plugin) => plugin.type === type);
    const versions = new Map(served.map(({ digest, worker }) => [digest, worker]));
    if (versions.size < 2) return [];
    return [{
      key: `versions ${type}`,
      severity: 'warn',
      text: `The daemons serve ${versions.size} versions of ${type}`,
      detail: [...versions].map(([digest, worker]) => `${shortDigest(digest ?? '')} on ${worker}`).join('; '),
      href: typeHref(type),
    }];
  });
}

/** Types that can't run: their plugin is broken, refused or missing, or no daemon serves them. */
function plugins({ types, plugins }: Observed): Finding[] {
  const found: Finding[] = [];
  const named = new Set<string>();
  for (const { type, state, reason } of plugins) {
    if (named.has(type) || !['broken', 'refused', 'missing'].includes(state)) continue;
    named.add(type);
    const row = types.find((row) => row.type === type);
    const waiting = row ? row.pending + row.failed : 0;
    found.push({
      key: `plugin ${type}`,
      severity: waiting > 0 || state === 'broken' ? 'bad' : 'warn',
      text: `The plugin of ${type} is ${state}${waiters(waiting)}`,
      ...(reason && { detail: reason }),
      href: typeHref(type),
    });
  }
  for (const { type, unserved, pending, failed } of types) {
    if (!unserved || named.has(type)) continue;
    found.push({
      key: `plugin ${type}`,
      severity: 'bad',
      text: `Nothing runs the ${plural(pending + failed, 'job')} of ${type}`,
      detail: unserved,
      href: typeHref(type),
    });
  }
  return found;
}

function died({ dead, now }: Observed): Finding[] {
  const recent = dead
    .filter((group) => now - Date.parse(group.last_at) < RECENT_MS)
    .sort((a, b) => Date.parse(b.last_at) - Date.parse(a.last_at));
  const found: Finding[] = recent.slice(0, MAX_GROUPS).map((group) => {
    const ago = now - Date.parse(group.last_at);
    return {
      key: `dead ${group.fingerprint}`,
      severity: ago < JUST_NOW_MS ? 'bad' : 'warn',
      text: `${plural(group.count, 'job')} of ${group.type} died${group.count > 1 ? ', the last' : ''} ${age(Math.max(ago, 1_000))} ago`,
      detail: group.error,
      href: `/jobs/${encodeURIComponent(group.example)}`,
      group,
    };
  });
  const rest = recent.length - found.length;
  if (rest > 0) found.push({ key: 'dead', severity: 'warn', text: `Jobs died of ${plural(rest, 'other error')}`, href: '/dead' });
  return found;
}

function failing({ types }: Observed): Finding[] {
  return types
    .filter((row) => (row.error_rate ?? 0) >= FAILING)
    .sort((a, b) => (b.error_rate ?? 0) - (a.error_rate ?? 0))
    .map(({ type, error_rate }) => ({
      key: `errors ${type}`,
      severity: (error_rate ?? 0) >= FAILING_BADLY ? 'bad' : 'warn',
      text: `${percent(error_rate ?? 0)} of the attempts of ${type} failed in the last hour`,
      href: `/jobs?status=failed,dead&type=${encodeURIComponent(type)}`,
    }));
}

function pauses({ status, types, now }: Observed): Finding[] {
  return status.paused.map((pause) => {
    const row = types.find((row) => row.type === pause.type);
    const waiting = pause.type === null ? status.pending + status.failed : row ? row.pending + row.failed : 0;
    const since = age(Math.max(0, now - Date.parse(pause.paused_at)));
    const end = pause.resume_at ? `, for another ${duration(Math.max(1_000, Date.parse(pause.resume_at) - now))}` : '';
    return {
      key: `pause ${pause.type ?? '*'}`,
      severity: 'warn',
      text: `${pause.type ?? 'Every type'} has been paused for ${since}${end}${waiters(waiting)}`,
      ...(pause.reason && { detail: pause.reason }),
      resume: pause.type ?? '*',
    };
  });
}

/** Due jobs that wait although their type is served. */
function waiting({ types, status, now }: Observed): Finding[] {
  return types.flatMap((row) => {
    const waited = row.oldest_due ? now - Date.parse(row.oldest_due) : 0;
    if (waited < LONG_WAIT_MS || row.unserved || row.paused_at || status.paused.some((pause) => pause.type === null)) return [];
    const slots = status.daemons.reduce((sum, daemon) => sum + daemon.slots - daemon.busy, 0);
    const why =
      row.max_running !== null && row.running >= row.max_running
        ? `, at its limit of ${row.max_running} at once`
        : row.starts_left === 0
          ? `, at its rate of ${row.rate}`
          : slots <= 0
            ? ', every slot is busy'
            : '';
    const text = `A due job of ${row.type} has waited for ${age(waited)}${why}`;
    return [{ key: `wait ${row.type}`, severity: 'warn', text, href: typeHref(row.type) }];
  });
}

function schedules({ schedules }: Observed): Finding[] {
  return schedules.flatMap(({ name, error, paused_at }): Finding[] => {
    const found = { key: `schedule ${name}`, href: '/schedules' };
    if (error) return [{ ...found, severity: 'bad', text: `The schedule ${name} can't be used`, detail: error }];
    if (paused_at) return [{ ...found, severity: 'info', text: `The schedule ${name} is paused` }];
    return [];
  });
}

function trials({ types, plugins }: Observed): Finding[] {
  return types.flatMap(({ type, version, digest }): Finding[] => {
    if (!digest) return [];
    if (version === 'quarantined') {
      const text = `Version ${shortDigest(digest)} of ${type} crashed and is out of service`;
      return [{ key: `version ${type}`, severity: 'bad', text, href: typeHref(type) }];
    }
    const plugin = plugins.find((plugin) => plugin.type === type && plugin.trial);
    // The first version of a plugin is no news.
    if (version !== 'trial' || !plugin?.trial || plugin.versions.length < 2) return [];
    const text = `A new version of ${type} is on trial, ${plural(plugin.trial.good, 'good attempt')} so far`;
    return [{ key: `version ${type}`, severity: 'info', text, href: typeHref(type) }];
  });
}
