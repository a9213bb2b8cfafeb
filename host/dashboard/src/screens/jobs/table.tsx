/** A table with one row per job. */

import type { Signal } from '@preact/signals';
import { memo } from 'preact/compat';

import type { JobSummary } from '../../api/schema';
import { duration, shortId } from '../../format';
import { jobHref } from '../../links';
import { can } from '../../session';
import { None, Status } from '../../ui/status';
import { Age, When } from '../../ui/time';

interface Props {
  jobs: JobSummary[];
  /** The ids of rows that no longer match the filter. */
  left: Set<string>;
  /** The text to highlight. */
  match: string;
  selected: Signal<Set<string>>;
}

export function JobTable({ jobs, left, match, selected }: Props) {
  const selectable = jobs.filter((job) => !left.has(job.id)).map((job) => job.id);
  const isAll = selectable.length > 0 && selectable.every((id) => selected.value.has(id));
  const toggleAll = () => {
    selected.value = new Set(isAll ? [] : selectable);
  };
  return (
    <div class="scroll">
      <table class="jobs">
        <thead>
          <tr>
            {can('operate') && (
              <th class="check">
                <input type="checkbox" aria-label="Select all rows" checked={isAll} onChange={toggleAll} />
              </th>
            )}
            <th class="wide">Status</th>
            <th>Type</th>
            <th class="wide">Payload</th>
            <th class="wide">Id</th>
            <th class="number wide">Attempts</th>
            <th class="number wide">Duration</th>
            <th class="number wide">When</th>
          </tr>
        </thead>
        <tbody>
          {jobs.map((job) => (
            <Row key={job.id} job={job} hasLeft={left.has(job.id)} match={match} isSelected={selected.value.has(job.id)} selected={selected} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

type RowProps = Pick<Props, 'match' | 'selected'> & { job: JobSummary; hasLeft: boolean; isSelected: boolean };

const Row = memo(function Row({ job, hasLeft, match, isSelected, selected }: RowProps) {
  const toggle = () => {
    const ids = new Set(selected.value);
    if (!ids.delete(job.id)) ids.add(job.id);
    selected.value = ids;
  };
  const isChecked = isSelected && !hasLeft;
  const took = job.started_at && job.completed_at ? Date.parse(job.completed_at) - Date.parse(job.started_at) : null;
  return (
    <tr data-row data-left={hasLeft || undefined} aria-selected={isChecked}>
      {can('operate') && (
        <td class="check">
          <input type="checkbox" aria-label={`Select ${job.type} ${shortId(job.id)}`} checked={isChecked} disabled={hasLeft} onChange={toggle} />
        </td>
      )}
      <td class="wide">
        <Status status={job.status} waiting={job.waiting} />
      </td>
      <th scope="row">
        <div class="title">
          <a href={jobHref(job.id)}>{job.type}</a>
          <span class="narrow">
            <Status status={job.status} waiting={job.waiting} /> <Moment job={job} />
          </span>
        </div>
        <div class="narrow">
          <Contents job={job} match={match} />
        </div>
      </th>
      <td class="main wide">
        <Contents job={job} match={match} />
      </td>
      <td class="wide">
        <code class="short-id" title={job.id}>
          {shortId(job.id)}
        </code>
      </td>
      <td class="number wide">
        {job.attempts + (job.status === 'running' ? 1 : 0)}
        {job.max_attempts !== null && <span class="muted"> / {job.max_attempts}</span>}
      </td>
      <td class="number wide">{took === null ? <None /> : duration(took)}</td>
      <td class="number wide">
        <Moment job={job} />
      </td>
    </tr>
  );
});

/** What distinguishes this job: its payload, then its key, group and tags, and its error or progress. */
function Contents({ job, match }: { job: JobSummary; match: string }) {
  const progress = job.progress && `${job.progress.percent}% ${job.progress.message}`;
  const note = job.status === 'running' ? progress : job.error;
  const labels = [job.unique_key, job.group_key, ...Object.entries(job.tags).map(([name, value]) => `${name}=${value}`)];
  return (
    <>
      <div class="preview">
        <code class="cut" title={job.payload_preview}>
          <Marked text={job.payload_preview} match={match} />
        </code>
        {labels.some(Boolean) && (
          <span class="cut">
            {labels.map((label) => label && (
              <span class="label">
                <Marked text={label} match={match} />
              </span>
            ))}
          </span>
        )}
      </div>
      {note && (
        <div class={`cut note ${job.status}`} title={note}>
          <Marked text={note} match={match} />
        </div>
      )}
    </>
  );
}

/** Characters that stay visible before a match. */
const CONTEXT = 24;

/** Highlights the first occurrence of `match`, and skips ahead if it would be cut off. */
function Marked({ text, match }: { text: string; match: string }) {
  const lower = (mixed: string) => mixed.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
  const at = match ? lower(text).indexOf(lower(match)) : -1;
  if (at < 0) return <>{text}</>;
  return (
    <>
      {at > CONTEXT ? `…${text.slice(at - CONTEXT, at)}` : text.slice(0, at)}
      <mark>{text.slice(at, at + match.length)}</mark>
      {text.slice(at + match.length)}
    </>
  );
}

/** The most relevant time for each state. */
function Moment({ job }: { job: JobSummary }) {
  if (job.status === 'running') return <span>for <Age since={job.started_at ?? job.scheduled_at} /></span>;
  if (job.waiting === 'suspended') return <span>enqueued <When at={job.created_at} /></span>;
  if (job.waiting === 'blocked') return <span>for <Age since={job.created_at} /></span>;
  if (job.waiting === 'due') return <span>{job.status === 'failed' && 'due '}for <Age since={job.scheduled_at} /></span>;
  return <When at={job.waiting ? job.scheduled_at : (job.completed_at ?? job.created_at)} />;
}
