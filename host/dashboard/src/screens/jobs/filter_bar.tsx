/** The filters of the job list. They are stored in the URL. */

import { useEffect, useRef } from 'preact/hooks';

import type { JobStatus, Types } from '../../api/schema';
import { type Filters, STATUSES, WAITING, WAITING_STATUSES, chips, isNarrowed } from '../../filters';
import { capitalize, count } from '../../format';
import { jobsHref } from '../../links';
import { useResource } from '../../resource';
import { go } from '../../router';
import { status as queue } from '../../status';
import { Icon } from '../../ui/icon';
import { TypeFilter } from '../../ui/type_filter';
import { SearchField } from './search_field';

const TIMES: Record<string, string> = { '15m': 'Last 15 min', '1h': 'Last hour', '24h': 'Last 24 hours', '7d': 'Last 7 days' };

/** The filters that have a control instead of a chip. */
const CONTROLLED = ['type', 'since', 'waiting'];

export function StatusTabs({ filters }: { filters: Filters }) {
  const counts = isNarrowed(filters) ? undefined : queue.data.value;
  const current = filters.status.join();
  const href = (status: JobStatus[]) => jobsHref({ ...filters, status, waiting: '' });
  const tabs = useRef<HTMLElement>(null);
  useEffect(() => {
    // `scrollIntoView` would also scroll the page, and undo what Back has restored.
    const tab = tabs.current?.querySelector<HTMLElement>('[aria-current]');
    if (tab) tabs.current?.scrollTo({ left: tab.offsetLeft - tabs.current.clientWidth / 2 });
  }, [current]);
  return (
    <nav ref={tabs} class="tabs" aria-label="Status">
      <a href={href([])} aria-current={current === '' ? 'page' : undefined}>
        All
      </a>
      {STATUSES.map((status) => (
        <a key={status} href={href([status])} aria-current={filters.status.includes(status) ? 'page' : undefined}>
          {capitalize(status)}
          {counts && <small class={counts[status] > 0 ? status : ''}>{count(counts[status])}</small>}
        </a>
      ))}
    </nav>
  );
}

export function FilterBar({ filters }: { filters: Filters }) {
  const types = useResource<Types>('v1/types', 30_000);
  const apply = (changed: Partial<Filters>) => go(jobsHref({ ...filters, ...changed }));
  const times = filters.since ? { [filters.since]: `Since ${filters.since}`, ...TIMES } : TIMES;
  const onlyWaiting = filters.status.length > 0 && filters.status.every((status) => WAITING_STATUSES.includes(status));

  return (
    <div class="filters">
      <SearchField filters={filters} />
      <TypeFilter value={filters.type} suggestions={types.data.value?.types ?? []} onSubmit={(type) => apply({ type })} />
      <select aria-label="Time" value={filters.since} onChange={(event) => apply({ since: event.currentTarget.value })}>
        <option value="">Any time</option>
        {Object.keys({ ...TIMES, ...times }).map((value) => (
          <option key={value} value={value}>
            {times[value]}
          </option>
        ))}
      </select>
      {(onlyWaiting || filters.waiting) && (
        <div class="segments" role="group" aria-label="Waiting">
          {['', ...WAITING].map((waiting) => (
            <button key={waiting} type="button" aria-pressed={waiting === filters.waiting} onClick={() => apply(waiting === 'stuck' ? { waiting, status: ['failed'] } : { waiting })}>
              {capitalize(waiting || 'any')}
            </button>
          ))}
        </div>
      )}
      {chips(filters).filter((chip) => !CONTROLLED.includes(chip.name)).map((chip) => (
        <span key={chip.label + chip.value} class="chip">
          {chip.label} <b class="cut">{chip.value}</b>
          <button type="button" class="plain" aria-label={`Remove ${chip.label} ${chip.value}`} onClick={() => apply(chip.without)}>
            <Icon name="close" />
          </button>
        </span>
      ))}
    </div>
  );
}
