/**
 * A job's runs. A run is one call of the handler, and is what the API lists in `attempts_log`. An attempt has several runs if the job is
 * suspended or snoozed.
 */

import type { Attempt, JobDetails, Step } from '../api/schema';
import type { Interval } from './axis';

export interface Run extends Interval {
  attempt: number;
  lease: number;
  worker: string | null;
  /** `null` while it runs. */
  ended: Attempt | null;
  /** Whether it ended because the handler had to wait. */
  isSuspension: boolean;
}

/** How many runs the daemon keeps. */
const KEPT = 100;

/** Returns the runs, oldest first. */
export function runsOf(job: JobDetails, now: number): Run[] {
  const runs = job.attempts_log.map((ended): Run => {
    const { attempt, lease, worker } = ended;
    const start = Date.parse(ended.started_at);
    const end = start + ended.duration_ms;
    const isSuspension = ended.outcome === 'snoozed' && job.steps.some((step) => outlasts(step, lease, end));
    return { attempt, lease, worker, start, end, ended, isSuspension };
  });
  if (job.status === 'running' && job.started_at) {
    const { lease, worker } = job;
    const start = Date.parse(job.started_at);
    runs.push({ attempt: job.attempts + 1, lease, worker, start, end: Math.max(start, now), ended: null, isSuspension: false });
  }
  return runs;
}

/**
 * Returns whether `step` is a wait that was open when a run ended. The API reports a suspension as a snooze, and this tells them apart.
 * A wait has the lease of the run that finished it, or else of the last run that it suspended.
 */
function outlasts(step: Step, lease: number, end: number): boolean {
  if (step.waits_for === null || Date.parse(step.begun_at) > end) return false;
  return step.finished_at === null ? step.lease >= lease : step.lease > lease;
}

export interface Times {
  /** Since the job first started. */
  elapsed_ms: number;
  /** For how much of that time the handler ran. */
  working_ms: number;
  /** Whether the oldest runs may have been deleted, so that `working_ms` is a lower bound. */
  isPartial: boolean;
}

/** Returns `null` if the job has never started. */
export function timesOf(job: JobDetails, now: number): Times | null {
  const runs = runsOf(job, now);
  if (!runs[0]) return null;
  const start = Math.min(runs[0].start, ...job.steps.map((step) => Date.parse(step.begun_at)));
  const end = job.completed_at ? Date.parse(job.completed_at) : now;
  const working_ms = runs.reduce((sum, run) => sum + run.end - run.start, 0);
  return { elapsed_ms: Math.max(working_ms, end - start), working_ms, isPartial: job.attempts_log.length >= KEPT };
}
