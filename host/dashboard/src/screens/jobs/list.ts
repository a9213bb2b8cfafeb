/** A live job list: rows update in place, and new jobs are only counted until the user refreshes. */

import { signal } from '@preact/signals';

import type { ApiError } from '../../api/client';
import type { Jobs } from '../../api/schema';
import { type Filters, type Sort, timeOf, toQuery } from '../../filters';
import { type Merged, keyOf, merge } from '../../merge';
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
  /** The time of the oldest job that has been scanned. */
  searchedTo: string | undefined;
  /** Whether the latest request ran out of time before its page was full. */
  stoppedEarly: boolean;
}

export class JobList {
  readonly data = signal<Listed | undefined>(undefined);
  readonly error = signal<ApiError | undefined>(undefined);
  readonly isLoadingMore = signal(false);
  readonly #filters: Filters;
  readonly #sort: Sort;

  constructor(filters: Filters) {
    this.#filters = filters;
    this.#sort = timeOf(filters);
  }

  /** Keeps the rows current. Returns a function that stops the updates. */
  follow(): () => void {
    return repeat(async (signal) => {
      await this.#refresh(signal);
      return this.data.value?.rows.some((job) => job.status === 'running') ? RUNNING_MS : STALE_MS;
    }, 1_000);
  }

  async #refresh(signal: AbortSignal): Promise<void> {
    const limit = String(Math.min(MAX_PAGE_SIZE, Math.max(PAGE_SIZE, this.data.value?.rows.length ?? 0)));
    const fresh = await this.#load({ limit }, signal);
    const shown = this.data.value;
    if (!fresh) return;
    // An empty list shows new jobs immediately, but otherwise keeps the progress of its search.
    if (!shown || (shown.rows.length === 0 && fresh.jobs.length > 0)) return this.#append(fresh);
    const merged = merge(shown.rows, fresh, this.#sort);
    const [first] = shown.rows;
    let { rows, left } = merged;
    if (first && merged.arrived > 0 && fresh.next !== null) {
      // New jobs have pushed rows off the first page, so those need a page of their own.
      const until = new Date(Date.parse(keyOf(first, this.#sort)) + 1).toISOString();
      const own = await this.#load({ limit, until }, signal);
      if (!own || this.data.value !== shown) return;
      ({ rows, left } = merge(rows, own, this.#sort));
    }
    this.data.value = { ...shown, ...merged, rows, left };
  }

  /** Starts over with the first page. */
  async restart(): Promise<void> {
    const page = await this.#load({});
    if (page) this.#append(page);
  }

  /** Loads the next page, or continues the search. */
  async more(): Promise<void> {
    const cursor = this.data.value?.next;
    if (!cursor || this.isLoadingMore.value) return;
    this.isLoadingMore.value = true;
    const page = await this.#load({ cursor });
    this.isLoadingMore.value = false;
    if (page && this.data.value?.next === cursor) this.#append(page, this.data.value);
  }

  #load(parameters: Record<string, string>, signal?: AbortSignal): Promise<Jobs | undefined> {
    const query = toQuery(this.#filters);
    for (const [name, value] of Object.entries({ sort: this.#sort, limit: String(PAGE_SIZE), ...parameters })) query.set(name, value);
    return tryGet<Jobs>(`v1/jobs?${query}`, this.error, signal);
  }

  #append({ jobs, next, searched, searched_to }: Jobs, before?: Listed): void {
    const known = new Set(before?.rows.map((job) => job.id));
    const last = jobs.at(-1);
    this.data.value = {
      rows: [...(before?.rows ?? []), ...jobs.filter((job) => !known.has(job.id))],
      arrived: before?.arrived ?? 0,
      isPushedOff: before?.isPushedOff ?? false,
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
