/** Requests that modify the queue. Each returns a message that describes the result. */

import { ApiError, jobPath, post, send, sendJson } from './api/client';
import type { ChangedJob, DryRun, EnqueuedJob, Job, JobStatus } from './api/schema';
import { ENDED_STATUSES, type Filters, WAITING_STATUSES } from './filters';
import { count, plural, shortId } from './format';

export type Verb = 'retry' | 'cancel' | 'delete';

/** The states in which a job can be retried, cancelled and deleted. */
export const ALLOWED: Record<Verb, JobStatus[]> = {
  retry: ['failed', 'dead', 'cancelled'],
  cancel: ['pending', 'running', 'failed'],
  delete: [...WAITING_STATUSES, ...ENDED_STATUSES],
};

/** The default states for a filter without a status, as in the CLI. */
const DEFAULT: Record<Verb, JobStatus[]> = { retry: ['dead'], cancel: ALLOWED.cancel, delete: ENDED_STATUSES };

export const DONE: Record<Verb, string> = { retry: 'retried', cancel: 'cancelled', delete: 'deleted' };

/** The maximum number of jobs that a dry run can select. */
export const MAX_SELECTION = 100_000;

const CONCURRENT_REQUESTS = 4;

const MAX_NOTES = 3;

/** A job as the user saw it. */
export type Seen = Pick<Job, 'id' | 'status'>;

export async function changeJob(verb: Verb, job: Seen): Promise<string> {
  const note = await change(verb, job);
  return note ? `1 job ${DONE[verb]}; ${note}` : `1 job ${DONE[verb]}`;
}

/** Returns what the user should know, such as that a retried job runs without its parent. */
async function change(verb: Verb, job: Seen): Promise<string | null | undefined> {
  if (verb !== 'delete') return (await post<ChangedJob>(`${jobPath(job.id)}/${verb}`)).note;
  await deleteJob(job);
  return undefined;
}

/** Requires the state that the user saw, because deleting a dead job that someone has just retried would lose work. */
async function deleteJob({ id, status }: Seen): Promise<void> {
  await send('DELETE', `${jobPath(id)}?status=${status}`);
}

/** Changes each job separately, so that one failure doesn't stop the others. */
export async function changeJobs(verb: Verb, jobs: Seen[]): Promise<string> {
  const waiting = [...jobs];
  const errors: ApiError[] = [];
  const notes: string[] = [];
  const work = async () => {
    for (let job = waiting.pop(); job; job = waiting.pop()) {
      const note = await change(verb, job).catch((error: ApiError) => void errors.push(error));
      if (note) notes.push(`job ${shortId(job.id)}: ${note}`);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_REQUESTS }, work));
  if (errors.length === jobs.length) throw errors[0];
  const done = `${plural(jobs.length - errors.length, 'job')} ${DONE[verb]}`;
  const failed = errors[0] ? [`${errors.length} failed: ${errors[0].message}`] : [];
  const more = notes.length > MAX_NOTES ? [`${count(notes.length - MAX_NOTES)} more like that`] : [];
  return [done, ...failed, ...notes.slice(0, MAX_NOTES), ...more].join('; ');
}

/** The states of the jobs that a verb changes for a filter. */
export function statesOf(verb: Verb, { status, waiting }: Filters): JobStatus[] {
  const asked = status.length > 0 ? status : waiting ? WAITING_STATUSES : DEFAULT[verb];
  return asked.filter((state) => ALLOWED[verb].includes(state));
}

/** A bulk change whose jobs have been counted. */
export interface Counted {
  matched: number;
  /** The number of jobs in each other state that match the filter too. */
  left?: Record<string, number>;
  /** Changes the counted jobs that still match, and no others. */
  apply: () => Promise<string>;
}

const SKIPPED: Record<string, string> = {
  key_taken: 'another job holds their unique key',
  parent_failed: "a parent didn't complete",
  kept: 'the application refers to them',
};

/** Dry-runs the bulk request `body` at `path`. */
export async function countJobs(verb: Verb, path: string, body: object): Promise<Counted> {
  const { matched, selection, left } = await post<DryRun>(path, { ...body, dry_run: true });
  if (matched > 0 && !selection) throw ApiError.invalid(`more than ${count(MAX_SELECTION)} jobs match`, 'narrow the filter');
  const apply = async () => summary(verb, matched, await post(path, { ...body, only: selection }));
  return { matched, left: left?.other_states ?? {}, apply };
}

/** Accounts for every counted job: `12 jobs retried; 2 skipped: another job holds their key`. */
function summary(verb: Verb, matched: number, result: Record<string, number>): string {
  const done = result[DONE[verb]] ?? 0;
  const skipped = Object.entries(SKIPPED).map(([name, why]) => ({ jobs: result[name] ?? 0, why }));
  skipped.push({ jobs: skipped.reduce((rest, { jobs }) => rest - jobs, matched - done), why: 'changed in the meantime' });
  const notes = skipped.filter(({ jobs }) => jobs > 0).map(({ jobs, why }) => `${count(jobs)} skipped: ${why}`);
  return [`${plural(done, 'job')} ${DONE[verb]}`, ...notes].join('; ');
}

/** Returns a function that enqueues at most one job, even if it is called again after a response was lost. */
export function enqueuer(): (json: string) => Promise<EnqueuedJob> {
  const key = crypto.getRandomValues(new Uint32Array(4)).join('-');
  return (json) => sendJson('POST', 'v1/jobs', json, { 'Idempotency-Key': key });
}

export function describeEnqueued({ id, added }: EnqueuedJob): string {
  return added ? `Enqueued job ${shortId(id)}` : `Nothing was enqueued: job ${shortId(id)} holds the unique key`;
}

/** `null` is every type. */
export async function resumeType(type: string | null): Promise<string> {
  await post(`v1/types/${encodeURIComponent(type ?? '*')}/resume`);
  return `Resumed ${type ?? 'all types'}`;
}
