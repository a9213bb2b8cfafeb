/** A job's origin, follow-ups, parents and dependents. The jobs that it waits for are in the timeline. */

import type { ComponentChildren } from 'preact';

import { jobPath } from '../../api/client';
import type { JobDetails, JobStatus } from '../../api/schema';
import { shortId } from '../../format';
import { jobHref, jobsHref } from '../../links';
import { useResource } from '../../resource';
import { unawaited } from '../../timeline/waits';
import { Status } from '../../ui/status';

/** How many related jobs of each kind are listed before the list scrolls. */
const VISIBLE = 6;

interface RelatedJob {
  id: string;
  status: JobStatus;
  type?: string;
  dependency?: string;
}

export function Related({ job }: { job: JobDetails }) {
  const { id, enqueued_by, follow_ups, parents, children } = job;
  const others = unawaited(job);
  if (!enqueued_by && others.length + parents.length + children.length === 0) return null;
  return (
    <section>
      <h2>Related jobs</h2>
      <dl class="facts">
        {enqueued_by && <Origin id={enqueued_by} />}
        <Group name={others.length < follow_ups.length ? 'Other follow-ups' : 'Follow-ups'} jobs={others}>
          {follow_ups.length > VISIBLE && <a href={jobsHref({ enqueued_by: id })}>Show all in the job list</a>}
        </Group>
        <Group name="Parents" jobs={parents} />
        <Group name="Dependents" jobs={children} />
      </dl>
    </section>
  );
}

function Origin({ id }: { id: string }) {
  const { data, error } = useResource<JobDetails>(jobPath(id), 15_000);
  if (data.value && !error.value) return <Group name="Enqueued by" jobs={[data.value]} />;
  return (
    <div>
      <dt>Enqueued by</dt>
      <dd class="muted" title={id}>
        {shortId(id)} {error.value?.status === 404 && '(deleted)'}
      </dd>
    </div>
  );
}

function Group({ name, jobs, children }: { name: string; jobs: RelatedJob[]; children?: ComponentChildren }) {
  if (jobs.length === 0) return null;
  return (
    <div>
      <dt>{name}</dt>
      <dd>
        <ul class="relatives" aria-label={name}>
          {jobs.map(({ id, status, type, dependency }) => (
            <li key={id}>
              <Status status={status} />
              <a href={jobHref(id)} title={id}>
                {type} <code>{shortId(id)}</code>
              </a>
              {dependency === 'broken' && <span class="bad">will not complete</span>}
            </li>
          ))}
        </ul>
        {children}
      </dd>
    </div>
  );
}
