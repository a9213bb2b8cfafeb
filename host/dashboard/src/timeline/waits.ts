/** What a job's waits mean: which of them hold it up, which have lost a race, and which of their jobs to show. */

import type { AwaitedJob, AwaitedJobs, JobDetails, JobLink, JobStatus, Step } from '../api/schema';

/** How many jobs are listed under a wait before the list is expanded. */
const PREVIEWED = 5;

/**
 * Returns the wait that ended before the open or abandoned `wait`, and after which the handler went on.
 *
 * The daemon doesn't know which waits are in a race. But it records waits that are awaited together in one transaction, so they begin at
 * the same instant.
 */
export function winnerOver(wait: Step, { status, steps }: JobDetails): Step | undefined {
  if (wait.waits_for === null || wait.waits_for === 'backoff' || wait.finished_at !== null) return undefined;
  const rivals = steps.filter((step) => step.waits_for !== null && step.begun_at === wait.begun_at && step.finished_at !== null);
  const [first] = rivals.sort((a, b) => finishOf(a) - finishOf(b));
  if (!first) return undefined;
  const hasReturned = status === 'completed' || status === 'dead';
  const hasLaterStep = steps.some((step) => step.begun_at !== wait.begun_at && Date.parse(step.begun_at) >= finishOf(first));
  return hasReturned || hasLaterStep ? first : undefined;
}

function finishOf(step: Step): number {
  return Date.parse(step.finished_at ?? step.begun_at);
}

/** Returns whether `step` is a sleep or is in a backoff, both of which a new due time can end. */
function isTimed(step: Step): boolean {
  return step.waits_for === 'sleep' || step.waits_for === 'backoff';
}

/** Returns what a new due time ends: a backoff or, if there is none, the first to end of the sleeps that began last. */
export function nextSleep({ wait, steps }: JobDetails): Step | undefined {
  if (!wait) return undefined;
  const sleeps = steps.filter((step) => step.state === 'waiting' && isTimed(step));
  const backoff = sleeps.find((step) => step.waits_for === 'backoff');
  if (backoff) return backoff;
  return sleeps.sort((a, b) => Date.parse(b.begun_at) - Date.parse(a.begun_at) || Date.parse(a.until ?? '') - Date.parse(b.until ?? ''))[0];
}

/** Returns what the handler got from a step, given its stored value. The daemon wraps a signal's value, and a sleep stores its end. */
export function shownValue(step: Step, stored: string | null): string | null {
  if (stored === null || step.waits_for === 'sleep' || step.state === 'timed_out') return null;
  if (step.waits_for !== 'signal') return stored;
  return /^\{"signal":(.*)\}$/s.exec(stored)?.[1] ?? stored;
}

/** Counts the jobs that have one of `statuses`, or all of them. */
export function countOf({ counts }: AwaitedJobs, statuses?: JobStatus[]): number {
  return counts.filter(({ status }) => !statuses || statuses.includes(status)).reduce((sum, { count }) => sum + count, 0);
}

/** Returns the jobs to list at first. In a large wait, those that have completed are only counted. */
export function previewOf({ listed }: AwaitedJobs): AwaitedJob[] {
  if (listed.length <= PREVIEWED) return listed;
  return listed.filter((job) => job.status !== 'completed').slice(0, PREVIEWED);
}

/** Returns the follow-ups that no wait accounts for. */
export function unawaited({ follow_ups, steps }: JobDetails): JobLink[] {
  const waits = steps.flatMap((step) => step.jobs ?? []);
  return follow_ups.filter((job) => !waits.some((jobs) => includes(jobs, job)));
}

/** A large wait doesn't list all its jobs. It is taken to include any job of their type with a status whose list is incomplete. */
function includes(jobs: AwaitedJobs, { id, type, status }: JobLink): boolean {
  if (jobs.listed.some((job) => job.id === id)) return true;
  const isIncomplete = countOf(jobs, [status]) > jobs.listed.filter((job) => job.status === status).length;
  return isIncomplete && jobs.listed.some((job) => job.type === type);
}
