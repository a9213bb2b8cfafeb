/** Builds the overview's alerts. Each job type gets at most one alert. */

import type { DeadGroup, Pause, Plugin, ScheduleRow, SettingsProblem, Status, TypeRow } from './api/schema';
import { errorSeverity } from './error_rate';
import { age, duration, percent, plural, shortDigest } from './format';
import { jobsHref, schedulesHref, typeHref } from './links';
import { healthOf } from './schedule_health';

interface Symptom {
  /** `bad` needs attention now, `warn` soon, and `info` is good to know. */
  severity: 'bad' | 'warn' | 'info';
  text: string;
  href?: string;
  /** An error message or a reason. */
  detail?: string | null | undefined;
  /** A command that fixes it. */
  command?: string;
  /** The pause that the Resume button lifts. */
  pause?: Pause;
  /** Dead jobs that can be retried together. */
  group?: DeadGroup | undefined;
}

/** The most severe symptom of a subject. */
export interface Alert extends Symptom {
  /** A job type, a daemon or the whole queue. */
  subject: string;
  /** The messages for its other symptoms. */
  also: string[];
}

export interface Observed {
  status: Status;
  types: TypeRow[];
  plugins: Plugin[];
  schedules: ScheduleRow[];
  dead: DeadGroup[];
  /** Why some of the above couldn't be loaded. */
  error?: string | undefined;
  /** The server's time when `status` was loaded. */
  now: number;
}

const LONG_WAIT_MS = 60_000;
/** A daemon reports at least every 30 s. */
const SILENT_MS = 45_000;
/** Daemons load a new version at different times. */
const SWAP_MS = 60_000;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

const ORDER = { bad: 0, warn: 1, info: 2 };

const bySeverity = (a: Symptom, b: Symptom) => ORDER[a.severity] - ORDER[b.severity];

/** Sorted by severity, highest first. */
export function alerts(observed: Observed): Alert[] {
  const { status, types, schedules } = observed;
  const byType = new Map(types.map((row) => [row.type, ofType(row, observed)]));
  for (const schedule of schedules) {
    const symptoms = byType.get(schedule.type) ?? [];
    byType.set(schedule.type, [...symptoms, ...ofSchedule(schedule)]);
  }
  return [
    ...alert('Queue', ofQueue(observed)),
    ...status.daemons.flatMap((daemon) => alert(`Daemon ${daemon.worker}`, ofDaemon(daemon, observed.now))),
    ...[...byType].flatMap(([type, symptoms]) => alert(type, symptoms)),
  ].sort(bySeverity);
}

function alert(subject: string, symptoms: Symptom[]): Alert[] {
  const [worst, ...others] = symptoms.toSorted(bySeverity);
  if (!worst) return [];
  const pause = symptoms.find((symptom) => symptom.pause)?.pause;
  return [{ ...worst, ...(pause && { pause }), subject, also: others.map(({ text }) => text) }];
}

/** `, 12 jobs waiting`, or nothing. */
function backlog({ pending, failed }: { pending: number; failed: number }): string {
  return pending + failed === 0 ? '' : `, ${plural(pending + failed, 'job')} waiting`;
}

function ofQueue({ status, error, now }: Observed): Symptom[] {
  const stopped: Symptom = { severity: 'bad', text: `No daemon is running${backlog(status)}`, command: 'jobq run' };
  const unknown: Symptom = { severity: 'warn', text: 'Some alerts may be missing', detail: error };
  return [...(status.daemons.length === 0 ? [stopped] : []), ...paused(null, status, status, now), ...(error ? [unknown] : [])];
}

function ofDaemon({ seen_at, paused_at, settings_problems }: Status['daemons'][number], now: number): Symptom[] {
  const href = '#/daemons';
  const silent = now - Date.parse(seen_at);
  if (silent >= SILENT_MS) return [{ severity: 'bad', text: `Last seen ${age(silent)} ago`, href }];
  const symptoms = ofSettings(settings_problems).map((symptom) => ({ ...symptom, href }));
  if (paused_at) symptoms.push({ severity: 'warn', text: `Paused for ${age(now - Date.parse(paused_at))}, not claiming jobs`, href });
  return symptoms;
}

/** The symptom for each `remedy` of a problem with the settings. */
const SETTINGS: Record<string, Symptom> = {
  fix: { severity: 'bad', text: 'Settings were rejected', command: 'jobq check' },
  reload: { severity: 'warn', text: 'Saved settings are not in effect', command: 'jobq reload' },
  restart: { severity: 'warn', text: 'Settings need a restart' },
};

/** One symptom for each remedy, with the first problem that needs it. The Workers page lists them all. */
function ofSettings(problems: SettingsProblem[]): Symptom[] {
  return Object.entries(SETTINGS).flatMap(([remedy, symptom]) => {
    const first = problems.find((problem) => problem.remedy === remedy);
    return first ? [{ ...symptom, detail: first.message }] : [];
  });
}

/** Causes come before their effects, because the first of equally severe symptoms becomes the alert. */
function ofType(row: TypeRow, observed: Observed): Symptom[] {
  const { status, now } = observed;
  const checks = [unserved, mixedVersions, died, stuck, failing, delayed];
  const symptoms = [...paused(row.type, row, status, now), ...checks.flatMap((check) => check(row, observed))];
  return symptoms.map((symptom) => ({ href: typeHref(row.type), ...symptom }));
}

function paused(type: string | null, counts: Status | TypeRow, status: Status, now: number): Symptom[] {
  const pause = status.paused.find((pause) => pause.type === type);
  if (!pause) return [];
  const end = pause.resume_at ? `, resumes in ${duration(Math.max(1_000, Date.parse(pause.resume_at) - now))}` : '';
  const text = `Paused ${age(now - Date.parse(pause.paused_at))} ago${end}${backlog(counts)}`;
  return [{ severity: 'warn', text, detail: pause.reason, pause }];
}

/** The plugin's file can't be used, or nothing serves the type. */
function unserved(row: TypeRow, { plugins }: Observed): Symptom[] {
  const plugin = plugins.find(({ type, state }) => type === row.type && ['broken', 'held', 'refused', 'missing'].includes(state));
  if (!plugin) return row.unserved ? [{ severity: 'bad', text: `No handler is serving this type${backlog(row)}`, detail: row.unserved }] : [];
  const { state, digest, reason: detail } = plugin;
  if (digest) return [{ severity: 'warn', text: `The plugin file is ${state}; version ${shortDigest(digest)} is still serving`, detail }];
  const severity = row.pending + row.failed > 0 || state === 'broken' ? 'bad' : 'warn';
  return [{ severity, text: `The plugin is ${state}${backlog(row)}`, detail }];
}

function mixedVersions(row: TypeRow, { plugins, now }: Observed): Symptom[] {
  if (row.external) return [];
  const own = plugins.filter(({ type }) => type === row.type);
  const settled = own.filter(({ digest, since }) => digest && since && now - Date.parse(since) >= SWAP_MS);
  const mixed = new Map(settled.map(({ digest, worker }) => [digest, `${shortDigest(digest ?? '')} on ${worker}`]));
  if (mixed.size > 1) return [{ severity: 'warn', text: `Daemons are serving ${mixed.size} different versions`, detail: [...mixed.values()].join('; ') }];
  return [];
}

function died({ type }: TypeRow, { dead, now }: Observed): Symptom[] {
  const groups = dead.filter((group) => group.type === type).toSorted((a, b) => Date.parse(b.last_at) - Date.parse(a.last_at));
  const [latest] = groups;
  const ago = latest ? now - Date.parse(latest.last_at) : Infinity;
  if (!latest || ago >= DAY_MS) return [];
  const jobs = groups.reduce((sum, { count }) => sum + count, 0);
  const errors = groups.length > 1 ? ` with ${groups.length} different errors` : '';
  return [{
    severity: ago < HOUR_MS ? 'bad' : 'warn',
    text: `${plural(jobs, 'job')} died${errors}${jobs > 1 ? ', most recently' : ''} ${age(ago)} ago`,
    detail: latest.error,
    href: jobsHref({ type, status: ['dead'] }),
    group: groups.length === 1 ? latest : undefined,
  }];
}

function stuck({ type, stuck }: TypeRow): Symptom[] {
  if (stuck === 0) return [];
  const text = `${plural(stuck, 'job')} stuck on code that doesn't fit the history`;
  return [{ severity: 'warn', text, href: jobsHref({ type, status: ['failed'], waiting: 'stuck' }) }];
}

function failing(row: TypeRow): Symptom[] {
  const severity = errorSeverity(row);
  const text = `${percent(row.error_rate ?? 0)} of attempts failed in the last hour`;
  return severity ? [{ severity, text, href: jobsHref({ type: row.type, status: ['failed', 'dead'] }) }] : [];
}

/** Due jobs are waiting even though their type is being served. */
function delayed(row: TypeRow, { status, now }: Observed): Symptom[] {
  const waited = row.oldest_due ? now - Date.parse(row.oldest_due) : 0;
  if (waited < LONG_WAIT_MS || row.unserved || row.pause) return [];
  const causes = [
    row.max_running !== null && row.running >= row.max_running && `: at the concurrency limit of ${row.max_running}`,
    row.starts_left === 0 && `: at the rate limit of ${row.rate}`,
    !row.external && status.daemons.every(({ busy, slots }) => busy >= slots) && ': all slots are busy',
  ];
  const text = `A job has been due for ${age(waited)}${causes.find(Boolean) || ''}`;
  return [{ severity: 'warn', text, href: jobsHref({ type: row.type, waiting: 'due' }) }];
}

function ofSchedule(schedule: ScheduleRow): Symptom[] {
  const { name, type, error } = schedule;
  const href = schedulesHref(type);
  switch (healthOf(schedule)) {
    case 'invalid':
      return [{ severity: 'bad', text: `Schedule ${name} is invalid`, detail: error, href }];
    case 'failing':
      return [{ severity: 'warn', text: `Schedule ${name} is failing`, href }];
    case 'paused':
      return [{ severity: 'info', text: `Schedule ${name} is paused`, href }];
    default:
      return [];
  }
}
