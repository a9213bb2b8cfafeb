/** Merges updates into a job list without shifting the visible rows. */

import type { JobSummary, Jobs } from './api/schema';
import type { Sort } from './filters';

export type Page = Pick<Jobs, 'jobs' | 'next' | 'searched_to'>;

export interface Merged {
  /** The visible rows, in the same order, with updated contents. */
  rows: JobSummary[];
  /** Jobs that belong above or between them. */
  arrived: number;
  /** Whether the fresh page has only new jobs, so that even more may have arrived. */
  isPushedOff: boolean;
  /** The ids of the rows that no longer match. */
  left: Set<string>;
}

/** Compares the shown rows with a fresh first page. */
export function merge(shown: JobSummary[], fresh: Page, sort: Sort): Merged {
  const byId = new Map(fresh.jobs.map((job) => [job.id, job]));
  const known = new Set(shown.map((job) => job.id));
  // Rows after the last known one aren't new; they have only moved up.
  const lastKnown = fresh.jobs.findLastIndex((job) => known.has(job.id));
  const above = lastKnown < 0 ? fresh.jobs : fresh.jobs.slice(0, lastKnown);
  const last = fresh.jobs.at(-1);
  const end = fresh.searched_to ?? (last && keyOf(last, sort));
  const isBeyond = (job: JobSummary) => fresh.next !== null && (end === undefined || keyOf(job, sort) <= end);
  return {
    rows: shown.map((job) => byId.get(job.id) ?? job),
    arrived: above.filter((job) => !known.has(job.id)).length,
    isPushedOff: lastKnown < 0 && fresh.jobs.length > 0 && fresh.next !== null,
    left: new Set(shown.filter((job) => !byId.has(job.id) && !isBeyond(job)).map((job) => job.id)),
  };
}

export function keyOf(job: JobSummary, sort: Sort): string {
  return (sort === 'ended' ? job.completed_at : null) ?? job.created_at;
}
