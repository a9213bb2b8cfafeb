/** The jobs under a wait: counted by status, and listed with failures first. */

import { useSignal } from '@preact/signals';

import type { AwaitedJobs } from '../../../api/schema';
import { count, plural, shortId } from '../../../format';
import { jobHref, jobsHref } from '../../../links';
import { countOf, previewOf } from '../../../timeline/waits';
import { State, Status, TONES } from '../../../ui/status';

export function Awaited({ parent, name, jobs }: { parent: string; name: string; jobs: AwaitedJobs }) {
  const isExpanded = useSignal(false);
  const total = countOf(jobs);
  if (total === 0) return <p class="muted">No jobs, or they have been deleted</p>;
  const preview = previewOf(jobs);
  const shown = isExpanded.value ? jobs.listed : preview;
  const isComplete = jobs.listed.length === total;
  return (
    <div class="awaited">
      <p class="counts">
        {jobs.counts.map(({ status, count: number }) => (
          <State key={status} icon={status} tone={TONES[status]} text={`${count(number)} ${status}`} />
        ))}
        {preview.length < jobs.listed.length && (
          <button type="button" class="link" aria-expanded={isExpanded.value} onClick={() => { isExpanded.value = !isExpanded.value; }}>
            {isExpanded.value ? 'Show fewer' : `Show ${isComplete ? 'all' : 'the first'} ${plural(jobs.listed.length, 'job')}`}
          </button>
        )}
      </p>
      {shown.length > 0 && (
        <ul aria-label={`Jobs of ${name}`}>
          {shown.map(({ id, type, status, error }) => (
            <li key={id}>
              <Status status={status} />
              <a href={jobHref(id)} title={id}>
                {type} <code>{shortId(id)}</code>
              </a>
              {error && <span class="message">{error}</span>}
            </li>
          ))}
        </ul>
      )}
      {isExpanded.value && !isComplete && <a href={jobsHref({ enqueued_by: parent })}>Show all follow-ups in the job list</a>}
    </div>
  );
}
