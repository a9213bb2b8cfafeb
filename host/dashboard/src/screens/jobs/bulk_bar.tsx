/** Acts on the selected jobs, or on all that match. */

import type { Signal } from '@preact/signals';

import { ALLOWED, type Verb, statesOf } from '../../actions';
import type { Count } from '../../api/schema';
import { type Filters, toQuery } from '../../filters';
import { capitalize, count, plural } from '../../format';
import { useResource } from '../../resource';
import { Action } from '../../ui/action';
import { confirmMatching, confirmSelected } from '../confirm_bulk';
import type { Listed } from './list';

const VERBS = Object.keys(ALLOWED) as Verb[];

interface Props {
  filters: Filters;
  listed: Listed;
  selected: Signal<Set<string>>;
}

export function BulkBar({ filters, listed, selected }: Props) {
  // Jobs that were selected but are no longer shown don't count.
  const chosen = listed.rows.filter((job) => selected.value.has(job.id) && !listed.left.has(job.id));
  const clear = () => {
    selected.value = new Set();
  };
  if (chosen.length === 0) {
    return (
      <div class="bulk">
        <Total filters={filters} listed={listed} />
        <span class="fill" />
        {VERBS.filter((verb) => statesOf(verb, filters).length > 0).map((verb) => (
          <Action key={verb} needs="operate" run={() => confirmMatching(verb, filters)}>
            {capitalize(verb)} all…
          </Action>
        ))}
      </div>
    );
  }
  return (
    <div class="bulk">
      <span>{count(chosen.length)} selected</span>
      <button type="button" class="link" onClick={clear}>
        Clear
      </button>
      <span class="fill" />
      {VERBS.map((verb) => {
        const jobs = chosen.filter((job) => ALLOWED[verb].includes(job.status));
        return jobs.length > 0 && (
          <Action key={verb} needs="operate" run={() => confirmSelected(verb, jobs, clear)}>
            {capitalize(verb)} {count(jobs.length)}…
          </Action>
        );
      })}
    </div>
  );
}

/** Counting the matches of a search would repeat the search, so those are counted from the rows. */
function Total({ filters, listed: { rows, left, arrived, isPushedOff, next } }: Omit<Props, 'selected'>) {
  const more = next !== null || isPushedOff;
  const fromRows = !more || filters.search !== '';
  const counted = useResource<Count>(fromRows ? null : `v1/jobs/count?${toQuery(filters)}`, 5_000).data.value;
  const total = fromRows ? { count: rows.length - left.size + arrived, more } : counted;
  return <span>{total && `${plural(total.count, 'job')}${total.more ? ' or more' : ''}`}</span>;
}
