/** The options that a job was enqueued with. */

import type { ComponentChildren } from 'preact';

import type { JobDetails } from '../../api/schema';
import { count, duration, localTime } from '../../format';
import { jobsHref, typeHref } from '../../links';

export function Facts({ job }: { job: JobDetails }) {
  const tags = Object.entries(job.tags);
  return (
    <section>
      <h2>Details</h2>
      <dl class="facts">
        <Fact name="Type">
          <a href={typeHref(job.type)}>{job.type}</a>
        </Fact>
        <Fact name="Created">{localTime(job.created_at)}</Fact>
        {!job.wait && <Fact name="Due">{localTime(job.scheduled_at)}</Fact>}
        <Fact name="Priority">{job.priority}</Fact>
        <Fact name="Attempts">
          {count(job.attempts)}
          {job.max_attempts !== null && ` (limit ${job.max_attempts})`}
        </Fact>
        {job.timeout_ms !== null && <Fact name="Timeout">{duration(job.timeout_ms)}</Fact>}
        {job.unique_key && (
          <Fact name="Unique key">
            <a href={jobsHref({ key: job.unique_key })}>{job.unique_key}</a>
          </Fact>
        )}
        {job.group_key && (
          <Fact name="Group">
            <a href={jobsHref({ group: job.group_key })}>{job.group_key}</a>
          </Fact>
        )}
        {job.start_by && <Fact name="Must start by">{localTime(job.start_by)}</Fact>}
        {tags.length > 0 && (
          <Fact name="Tags">
            {tags.map(([name, value]) => (
              <a key={name} class="label" href={jobsHref({ tag: [`${name}=${value}`] })}>
                {name}={value}
              </a>
            ))}
          </Fact>
        )}
      </dl>
    </section>
  );
}

function Fact({ name, children }: { name: string; children: ComponentChildren }) {
  return (
    <>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </>
  );
}
