/** Jobs by status and filter, and what can be done to all of them at once. */

import { useSignal } from '@preact/signals';
import { useEffect, useMemo, useRef } from 'preact/hooks';

import { ApiError, get } from '../api/client';
import type { JobStatus, JobSummary } from '../api/schema';
import { STATUSES, fromQuery, isNarrowed, toQuery } from '../filters';
import { count } from '../format';
import { counts, reached } from '../live';
import { type Merged, type Page, type Sort, merge } from '../merge';
import { RUNNING_MS, STALE_MS, repeat } from '../repeat';
import { place } from '../router';
import { Empty } from '../ui/empty';
import { FirstJob } from '../ui/first_job';
import { Problem } from '../ui/problem';
import { BulkBar } from './bulk_bar';
import { FilterBar } from './filter_bar';
import { JobTable } from './job_table';

const PAGE = 50;
const MAX_PAGE_SIZE = 200;
const ENDED: JobStatus[] = ['completed', 'dead', 'cancelled'];

export function Jobs() {
  const query = place.value.query.toString();
  const filters = useMemo(() => fromQuery(new URLSearchParams(query)), [query]);
  const onlyEnded = filters.status.length > 0 && filters.status.every((status) => ENDED.includes(status));
  const list = useJobs(toQuery(filters).toString(), onlyEnded ? 'ended' : 'created');
  const selected = useSignal<Set<string>>(new Set());
  useEffect(() => {
    selected.value = new Set();
  }, [query]);

  const shown = list.merged.value;
  return (
    <>
      <h1 class="offscreen">Jobs</h1>
      <Tabs />
      <FilterBar filters={filters} />
      {list.error.value && <Problem error={list.error.value} />}
      {shown && shown.rows.length > 0 && (
        <>
          <BulkBar filters={filters} selected={selected} />
          <UpdatesBanner merged={shown} onShow={list.restart} />
          <JobTable jobs={shown.rows} left={shown.left} selected={selected} />
          {list.next.value !== null && (
            <button type="button" class="more" onClick={list.more}>
              Show more
            </button>
          )}
        </>
      )}
      {shown?.rows.length === 0 && <Nothing isNarrowed={isNarrowed(filters)} status={filters.status} />}
      {!shown && !list.error.value && <p class="loading">Loading…</p>}
    </>
  );
}

/** A list that follows the queue: rows change in place, new ones are counted until they are asked for. */
function useJobs(filter: string, sort: Sort) {
  const merged = useSignal<Merged | undefined>(undefined);
  const next = useSignal<string | null>(null);
  const error = useSignal<ApiError | undefined>(undefined);
  const path = `/v1/jobs?${filter}${filter && '&'}sort=${sort}`;

  const guarded = async (load: () => Promise<void>, signal?: AbortSignal) => {
    try {
      await load();
      reached(true);
      error.value = undefined;
    } catch (cause) {
      if (signal?.aborted) return;
      if (!(cause instanceof ApiError)) throw cause;
      reached(cause.status !== 0);
      if (cause.status !== 0) error.value = cause;
    }
  };
  const show = (page: Page) => {
    merged.value = { rows: page.jobs, arrived: 0, left: new Set() };
    next.value = page.next;
  };

  useEffect(() => {
    merged.value = undefined;
    const refresh = async (signal: AbortSignal) => {
      const rows = merged.value?.rows ?? [];
      const fresh = await get<Page>(`${path}&limit=${Math.min(MAX_PAGE_SIZE, Math.max(PAGE, rows.length))}`, signal);
      if (rows.length === 0) show(fresh);
      else merged.value = merge(merged.value?.rows ?? [], fresh, sort);
    };
    const load = async (signal: AbortSignal) => {
      await guarded(() => refresh(signal), signal);
      return merged.value?.rows.some((job) => job.status === 'running') ? RUNNING_MS : STALE_MS;
    };
    return repeat(load, 1_000);
  }, [path]);

  return {
    merged,
    next,
    error,
    restart: () => guarded(async () => show(await get<Page>(`${path}&limit=${PAGE}`))),
    more: () =>
      guarded(async () => {
        const page = await get<Page>(`${path}&limit=${PAGE}&cursor=${encodeURIComponent(next.value ?? '')}`);
        const before: Merged = merged.value ?? { rows: [], arrived: 0, left: new Set() };
        const known = new Set(before.rows.map((job) => job.id));
        const rows: JobSummary[] = [...before.rows, ...page.jobs.filter((job) => !known.has(job.id))];
        merged.value = { ...before, rows };
        next.value = page.next;
      }),
  };
}

function Tabs() {
  const filters = fromQuery(place.value.query);
  const narrowed = isNarrowed(filters);
  const numbers = counts.value;
  const href = (status: JobStatus[]) => `/jobs?${toQuery({ ...filters, status })}`;
  const tabs = useRef<HTMLElement>(null);
  useEffect(() => {
    tabs.current?.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'nearest' });
  }, [filters.status.join()]);
  return (
    <nav ref={tabs} class="tabs" aria-label="Status">
      <a href={href([])} aria-current={filters.status.length === 0 ? 'page' : undefined}>
        All
      </a>
      {STATUSES.map((status) => (
        <a key={status} href={href([status])} aria-current={filters.status.join() === status ? 'page' : undefined}>
          {status.charAt(0).toUpperCase() + status.slice(1)}
          {numbers && !narrowed && <small class={numbers[status] > 0 ? status : ''}>{count(numbers[status])}</small>}
        </a>
      ))}
    </nav>
  );
}

/** Always there, so that it moves nothing when it gets its text. */
function UpdatesBanner({ merged, onShow }: { merged: Merged; onShow: () => void }) {
  const parts = [merged.arrived > 0 && `${count(merged.arrived)} new`, merged.left.size > 0 && `${count(merged.left.size)} no longer match`];
  const text = parts.filter(Boolean).join(', ');
  return (
    <div class="news" role="status">
      {text && (
        <button type="button" data-update onClick={onShow}>
          {text} – update
        </button>
      )}
    </div>
  );
}

function Nothing({ isNarrowed, status }: { isNarrowed: boolean; status: JobStatus[] }) {
  if (isNarrowed) {
    return (
      <Empty title="No job matches">
        Remove a filter above, or <a href="/jobs">show all jobs</a>.
      </Empty>
    );
  }
  if (status.length > 0) return <Empty title={`No job is ${status.join(' or ')}`} />;
  return (
    <Empty title="No jobs yet">
      <FirstJob />
    </Empty>
  );
}
