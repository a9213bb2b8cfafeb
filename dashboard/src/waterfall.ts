/**
 * Lays out a job's attempts and steps on one time axis.
 *
 * A one-hour backoff would make one-second attempts invisible, so only running time is to scale. Each wait gets the same small gap.
 */

import type { Attempt, Change, JobDetails, Step } from './api/schema';

/** A bar. `left` and `width` are fractions of the axis. */
export interface Span {
  left: number;
  width: number;
  duration_ms: number;
}

export interface AttemptRow {
  kind: 'attempt';
  at: string;
  number: number;
  /** `null` while it runs. */
  ended: Attempt | null;
  worker: string | null;
  /** Since the job was created, or the previous attempt ended. */
  waited_ms: number;
  span: Span;
  steps: { step: Step; span: Span }[];
}

export type Row = AttemptRow | { kind: 'change'; at: string; change: Change };

/** The share of the axis for one gap, and for all of them together. */
const GAP = 0.04;
const MAX_GAPS = 0.4;

/** `rows` are oldest first. `earlierSteps` belong to attempts that are no longer in the job's log. */
export function waterfall(job: JobDetails, now: number): { rows: Row[]; earlierSteps: Step[] } {
  const runs = runsOf(job, now);
  // There is a gap before each run, and one for a wait that is still going on.
  const gaps = runs.length + (job.wait ? 1 : 0);
  const gap = Math.min(GAP, MAX_GAPS / gaps);
  // A run counts as at least a millisecond, so that instant ones share the axis.
  const total_ms = runs.reduce((sum, run) => sum + Math.max(1, run.duration_ms), 0);
  const scale = (1 - gap * gaps) / total_ms;
  let left = gap;
  let free = Date.parse(job.created_at);

  const attempts = runs.map(({ lease, duration_ms, ...run }, index): AttemptRow => {
    const start = Date.parse(run.at);
    const offset = (instant: string) => Math.min(Math.max(0, Date.parse(instant) - start), duration_ms);
    const followsSnooze = runs[index - 1]?.ended?.outcome === 'snoozed';
    const steps = job.steps.filter((step) => step.lease === lease).map((step) => {
      const begun = Date.parse(step.begun_at);
      const [from, to] = [offset(step.begun_at), step.finished_at ? offset(step.finished_at) : duration_ms];
      // A wait belongs to the latest attempt that reached it, and extends into the gaps during which it lasted.
      const before = followsSnooze && begun < start ? gap : 0;
      const after = job.wait && job.wait.name === step.name ? gap : 0;
      const took = after ? Math.max(0, now - begun) : before ? start + to - begun : to - from;
      return { step, span: { left: left + from * scale - before, width: (to - from) * scale + before + after, duration_ms: took } };
    });
    const span = { left, width: Math.max(1, duration_ms) * scale, duration_ms };
    const waited_ms = Math.max(0, start - free);
    left += span.width + gap;
    free = start + duration_ms;
    return { kind: 'attempt', ...run, waited_ms, span, steps };
  });

  const changes = job.changes.map((change): Row => ({ kind: 'change', at: change.time, change }));
  return {
    rows: [...changes, ...attempts].sort((a, b) => Date.parse(a.at) - Date.parse(b.at)),
    earlierSteps: job.steps.filter((step) => !runs.some(({ lease }) => lease === step.lease)),
  };
}

type Run = Pick<AttemptRow, 'at' | 'number' | 'ended' | 'worker'> & { lease: number; duration_ms: number };

function runsOf(job: JobDetails, now: number): Run[] {
  const runs = job.attempts_log.map((ended): Run => {
    const { started_at: at, attempt: number, worker, lease, duration_ms } = ended;
    return { at, number, ended, worker, lease, duration_ms };
  });
  if (job.status !== 'running' || !job.started_at) return runs;
  const { started_at: at, worker, lease } = job;
  return [...runs, { at, number: job.attempts + 1, ended: null, worker, lease, duration_ms: Math.max(0, now - Date.parse(at)) }];
}
