/** A job list that follows the queue: rows change in place, and new ones are counted until they are asked for. */

import { signal } from '@preact/signals';

import type { ApiError } from '../../api/client';
import type { Jobs } from '../../api/schema';
import { ENDED_STATUSES, type Filters, toQuery } from '../../filters';
import { type Merged, type Sort, keyOf, merge } from '../../merge';
import { RUNNING_MS, STALE_MS, repeat } from '../../repeat';
import { tryGet } from '../../resource';

const PAGE_SIZE = 50;
const MAX_PAGE_SIZE = 200;
/** How many lists are kept for Back and Forward. */
const KEPT_LISTS = 20;

export interface Listed extends Merged {
  /** The cursor of the next page, or `null` at the end. */
  next: string | null;
  /** How many jobs have been compared with the filter. */
  searched: number;
  /** The time of the oldest job that has been looked at. */
  searchedTo: string | undefined;
  /** Whether the latest request ran out of time before its page was full. */
  stoppedEarly: boolean;
}

export class JobList {
  readonly data = signal<Listed | undefined>(undefined);
  readonly error = signal<ApiError | undefined>(undefined);
  readonly isLoadingMore = signal(false);
  readonly #sort: Sort;
  readonly #path: string;

  constructor(filters: Filters) {
    const onlyEnded = filters.status.length > 0 && filters.status.every((status) => ENDED_STATUSES.includes(status));
    this.#sort = onlyEnded ? 'ended' : 'created';
    this.#path = `v1/jobs?${new URLSearchParams([...toQuery(filters), ['sort', this.#sort]])}`;
  }

  /** Keeps the rows current. Returns a function that stops doing so. */
  follow(): () => void {
    return repeat(async (signal) => {
      const size = Math.min(MAX_PAGE_SIZE, Math.max(PAGE_SIZE, this.data.value?.rows.length ?? 0));
      const fresh = await tryGet<Jobs>(`${this.#path}&limit=${size}`, this.error, signal);
      const shown = this.data.value;
      // An empty list takes new jobs at once, but otherwise keeps the progress of its search.
      if (fresh && (!shown || (shown.rows.length === 0 && fresh.jobs.length > 0))) this.#append(fresh);
      else if (fresh && shown) this.data.value = { ...shown, ...merge(shown.rows, fresh, this.#sort) };
      return this.data.value?.rows.some((job) => job.status === 'running') ? RUNNING_MS : STALE_MS;
    }, 1_000);
  }

  /** Starts over with the first page. */
  async restart(): Promise<void> {
    const page = await tryGet<Jobs>(`${this.#path}&limit=${PAGE_SIZE}`, this.error);
    if (page) this.#append(page);
  }

  /** Loads the next page, or continues the search. */
  async more(): Promise<void> {
    const cursor = this.data.value?.next;
    if (!cursor || this.isLoadingMore.value) return;
    this.isLoadingMore.value = true;
    const page = await tryGet<Jobs>(`${this.#path}&limit=${PAGE_SIZE}&cursor=${encodeURIComponent(cursor)}`, this.error);
    this.isLoadingMore.value = false;
    if (page && this.data.value?.next === cursor) this.#append(page, this.data.value);
  }

  #append({ jobs, next, searched, searched_to }: Jobs, before?: Listed): void {
    const known = new Set(before?.rows.map((job) => job.id));
    const last = jobs.at(-1);
    this.data.value = {
      rows: [...(before?.rows ?? []), ...jobs.filter((job) => !known.has(job.id))],
      arrived: before?.arrived ?? 0,
      left: before?.left ?? new Set(),
      next,
      searched: (before?.searched ?? 0) + searched,
      searchedTo: searched_to ?? (last && keyOf(last, this.#sort)),
      stoppedEarly: next !== null && jobs.length < PAGE_SIZE,
    };
  }
}

const lists = new Map<number, JobList>();

/** The list of a history entry, with the pages that it had when the user left it. */
export function listOf(entry: number, filters: Filters): JobList {
  const list = lists.get(entry) ?? new JobList(filters);
  lists.delete(entry);
  lists.set(entry, list);
  for (const old of [...lists.keys()].slice(0, -KEPT_LISTS)) lists.delete(old);
  return list;
}
