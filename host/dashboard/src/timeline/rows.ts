/** Arranges a job's attempts, steps and manual changes as rows. */

import type { Change, JobDetails, Step } from '../api/schema';
import { type Axis, type Interval, axisOf } from './axis';
import { type Run, runsOf } from './runs';
import { winnerOver } from './waits';

export interface AttemptRow extends Interval {
  kind: 'attempt';
  runs: Run[];
  /** The last of `runs`, which decides how the attempt ended. */
  last: Run;
  /** Whether the job is suspended in this attempt, or is about to resume it. */
  isOpen: boolean;
  /** How often the handler itself asked to be called again later. */
  snoozes: number;
  /** Since the job was created, or the previous attempt ended. */
  queued_ms: number;
}

export interface StepRow extends Interval {
  kind: 'step';
  step: Step;
  /** For a wait that isn't over, the one that ended first. */
  winner: Step | undefined;
}

export type Row = AttemptRow | StepRow | { kind: 'change'; start: number; change: Change };

/** `rows` are oldest first, so each step follows the attempt that began it. */
export function timelineOf(job: JobDetails, now: number): { rows: Row[]; axis: Axis } {
  const runs = runsOf(job, now);
  const steps = job.steps.map((step) => stepRow(step, job, runs, now));
  const attempts = attemptRows(job, runs, now);

  // A run's start is computed from its duration when its end is stored, so its first steps may seem to precede it.
  for (const { step, start } of steps) {
    const run = runThatBegan(step, runs);
    const attempt = attempts.find((row) => run && row.runs.includes(run));
    if (attempt && step.attempt >= attempt.last.attempt) attempt.start = Math.min(attempt.start, start);
  }

  const work = steps.filter(({ step }) => step.waits_for === null);
  const instants = [...attempts, ...steps].flatMap(({ start, end }) => [start, end]).map((time) => ({ start: time, end: time }));
  const changes = job.changes.map((change): Row => ({ kind: 'change', start: Date.parse(change.time), change }));
  return {
    rows: [...changes, ...attempts, ...steps].sort((a, b) => a.start - b.start),
    axis: axisOf([...runs, ...work, ...instants]),
  };
}

/** Whether the run after one that has `ended` like this belongs to the same attempt. */
export function isResumed(ended: Run['ended'] | undefined): boolean {
  return ended?.outcome === 'snoozed' || ended?.outcome === 'continued' || ended?.outcome === 'stuck';
}

function attemptRows(job: JobDetails, runs: Run[], now: number): AttemptRow[] {
  const rows: AttemptRow[] = [];
  for (const run of runs) {
    const { start, end } = run;
    const snoozes = run.ended?.outcome === 'snoozed' && !run.isSuspension ? 1 : 0;
    const previous = rows.at(-1);
    if (previous && isResumed(previous.last.ended) && previous.last.attempt === run.attempt) {
      previous.runs.push(run);
      previous.last = run;
      previous.end = end;
      previous.snoozes += snoozes;
    } else {
      const queued_ms = Math.max(0, start - (previous?.end ?? Date.parse(job.created_at)));
      rows.push({ kind: 'attempt', start, end, runs: [run], last: run, isOpen: false, snoozes, queued_ms });
    }
  }

  const latest = rows.at(-1);
  if (latest?.last.isSuspension) {
    latest.isOpen = job.completed_at === null;
    latest.end = Math.max(latest.end, job.completed_at === null ? now : Date.parse(job.completed_at));
  }
  return rows;
}

function stepRow(step: Step, job: JobDetails, runs: Run[], now: number): StepRow {
  const start = Date.parse(step.begun_at);
  const winner = winnerOver(step, job);
  const row = (end: number): StepRow => ({ kind: 'step', step, winner, start, end: Math.max(start, end) });
  if (step.finished_at) return row(Date.parse(step.finished_at));
  if (step.state === 'running' || step.state === 'waiting') return row(now);
  if (winner?.finished_at) return row(Date.parse(winner.finished_at));

  // An interrupted step lasted until its run ended. An abandoned wait lasted until the last suspension that it was part of.
  const run = runs.find(({ lease }) => lease === step.lease) ?? runThatBegan(step, runs);
  if (!run || run.attempt > step.attempt) return row(start);
  if (step.waits_for === null || !run.isSuspension) return row(run.end);
  return row(runs[runs.indexOf(run) + 1]?.start ?? (job.completed_at ? Date.parse(job.completed_at) : now));
}

/** If that run has been deleted, returns the oldest that remains. A wait's lease is that of a later run, so only its time tells. */
function runThatBegan(step: Step, runs: Run[]): Run | undefined {
  if (step.waits_for === null) return runs.find((run) => run.lease >= step.lease);
  const begun = Date.parse(step.begun_at);
  return runs.find((run) => run.end >= begun);
}
