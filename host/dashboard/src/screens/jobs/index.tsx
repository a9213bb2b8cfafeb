/** Jobs by status and filter. */

import { useSignal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';

import { FilterError, type Filters, NO_FILTERS, fromQuery, isNarrowed } from '../../filters';
import { count, localTime, plural } from '../../format';
import { jobsHref } from '../../links';
import { isPattern } from '../../patterns';
import { place } from '../../router';
import { Empty } from '../../ui/empty';
import { FirstJob } from '../../ui/first_job';
import { Loaded } from '../../ui/loaded';
import { Problem } from '../../ui/problem';
import { Enqueue } from '../enqueue';
import { BulkBar } from './bulk_bar';
import { FilterBar, StatusTabs } from './filter_bar';
import { type JobList, type Listed, listOf } from './list';
import { JobTable } from './table';

export function Jobs() {
  const { query, entry } = place.value;
  const parsed = useMemo(() => parse(query), [query]);
  const filters = parsed instanceof FilterError ? NO_FILTERS : parsed;
  return (
    <>
      <header class="bar">
        <h1>Jobs</h1>
        <span class="fill" />
        <Enqueue type={isPattern(filters.type) ? '' : filters.type} />
      </header>
      <StatusTabs filters={filters} />
      <FilterBar filters={filters} />
      {parsed instanceof FilterError ? <Problem error={parsed} /> : <Results key={entry} entry={entry} filters={filters} />}
    </>
  );
}

function parse(query: URLSearchParams): Filters | FilterError {
  try {
    return fromQuery(query);
  } catch (error) {
    if (error instanceof FilterError) return error;
    throw error;
  }
}

function Results({ entry, filters }: { entry: number; filters: Filters }) {
  const list = useMemo(() => listOf(entry, filters), [entry]);
  useEffect(() => list.follow(), [list]);
  const selected = useSignal(new Set<string>());
  return (
    <Loaded from={list}>
      {(listed) => (
        <>
          {listed.rows.length > 0 ? (
            <>
              <BulkBar filters={filters} listed={listed} selected={selected} />
              <UpdatesBanner listed={listed} onShow={() => list.restart()} />
              <JobTable jobs={listed.rows} left={listed.left} match={filters.search} selected={selected} />
            </>
          ) : (
            <Nothing filters={filters} isComplete={listed.next === null} />
          )}
          <Continuation list={list} listed={listed} />
        </>
      )}
    </Loaded>
  );
}

/** Always present, so that the layout doesn't shift when its text appears. */
function UpdatesBanner({ listed: { arrived, isPushedOff, left }, onShow }: { listed: Listed; onShow: () => void }) {
  const added = arrived > 0 && `${count(arrived)}${isPushedOff ? '+' : ''} new`;
  const text = [added, left.size > 0 && `${count(left.size)} no longer match`].filter(Boolean).join(', ');
  return (
    <div class="news" role="status">
      {text && (
        <button type="button" data-update onClick={onShow}>
          {text} – refresh
        </button>
      )}
    </div>
  );
}

/** Shows how far back the search has scanned, with a button to continue. */
function Continuation({ list, listed: { next, searched, searchedTo, stoppedEarly } }: { list: JobList; listed: Listed }) {
  const reach = next === null ? '. There are no older jobs' : searchedTo ? `, back to ${localTime(searchedTo).slice(0, 19)}` : '';
  return (
    <p class="more">
      {searched > 0 && <span role="status">{`Searched ${plural(searched, 'job')}${reach}.`}</span>}
      {next !== null && (
        <button type="button" aria-busy={list.isLoadingMore.value} onClick={() => list.more()}>
          {stoppedEarly ? 'Search older jobs' : 'Show more'}
        </button>
      )}
    </p>
  );
}

function Nothing({ filters, isComplete }: { filters: Filters; isComplete: boolean }) {
  const { status } = filters;
  if (!isComplete) return <Empty title="No matches yet">Older jobs haven't been searched yet. Filter by type or status to speed up the search.</Empty>;
  if (isNarrowed(filters)) {
    const wider = status.length > 0 ? { ...filters, status: [], waiting: '' } : {};
    return (
      <Empty title="No matching jobs">
        Remove a filter above, or <a href={jobsHref(wider)}>{status.length > 0 ? 'search all statuses' : 'show all jobs'}</a>.
      </Empty>
    );
  }
  if (status.length > 0) return <Empty title={`No ${status.join(' or ')} jobs`} />;
  return (
    <Empty title="No jobs yet">
      <FirstJob />
    </Empty>
  );
}
