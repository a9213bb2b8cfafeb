/** The job screen: history, current state and actions. */

import { jobPath } from '../../api/client';
import type { JobDetails, Why } from '../../api/schema';
import { now, tickingNow } from '../../clock';
import { capitalize, duration, localTime, workerName } from '../../format';
import { RUNNING_MS, STALE_MS } from '../../repeat';
import { useResource } from '../../resource';
import { timesOf } from '../../timeline/runs';
import { isResumed } from '../../timeline/rows';
import { CopyButton } from '../../ui/copy';
import { Loaded } from '../../ui/loaded';
import { Prose } from '../../ui/problem';
import { State, Status } from '../../ui/status';
import { TextView } from '../../ui/text';
import { When } from '../../ui/time';
import { JobActions } from './actions';
import { Facts } from './facts';
import { Logs } from './logs';
import { Related } from './related';
import { Signals } from './signals';
import { Timeline } from './timeline';

/** The daemon's messages contain UTC timestamps. */
const INSTANT = /\d{4}-\d\d-\d\dT[\d:.]+Z/g;

export function Job({ id }: { id: string }) {
  const job = useResource<JobDetails>(jobPath(id), 1_000, staleAfter);
  return <Loaded from={job}>{(data) => job.error.value?.status !== 404 && <Details job={data} />}</Loaded>;
}

function staleAfter(job: JobDetails): number {
  return job.status === 'running' ? RUNNING_MS : STALE_MS;
}

function Details({ job }: { job: JobDetails }) {
  const hasSteps = job.steps.length > 0;
  return (
    <article class="job">
      <header class="head">
        <div>
          <h1>{job.type}</h1>
          <Status status={job.status} waiting={job.waiting} />
          {job.attempts_log.at(-1)?.denied && <State icon="warning" tone="warn" text="denied access" />}
          <span class="id">
            <code>{job.id}</code>
            <CopyButton text={job.id} what="the job id" />
          </span>
        </div>
        <JobActions job={job} />
      </header>
      <Summary job={job} />
      <Times job={job} />
      {job.error && job.status !== 'completed' && (
        <pre class="error" tabIndex={0} aria-label="Error">
          {job.error}
        </pre>
      )}
      {job.status === 'running' && job.progress && (
        <p class="progress">
          <progress max={100} value={job.progress.percent} aria-label="Progress" />
          <b>{job.progress.percent}%</b> {job.progress.message}
        </p>
      )}
      {hasSteps && <Timeline job={job} />}
      <div class="split">
        <div>
          {!hasSteps && <Timeline job={job} />}
          <Logs key={`${job.status} ${job.lease}`} path={`${jobPath(job.id)}/logs`} steps={job.steps} isRunning={job.status === 'running'} />
        </div>
        <div>
          <TextView title="Payload" text={job.payload} file={`${job.id}-payload.json`} />
          {job.result !== null && <TextView title="Result" text={job.result} file={`${job.id}-result.json`} />}
          <Signals job={job} />
          <Related job={job} />
          <Facts job={job} />
        </div>
      </div>
    </article>
  );
}

/** One sentence on how the job finished, or why it isn't running. */
function Summary({ job }: { job: JobDetails }) {
  const { status } = job;
  // A plain retry replays caught failures and may not see repaired children, so the daemon says how to recover.
  const needsAdvice = status === 'dead' && job.steps.some((step) => step.caught || (step.jobs !== null && step.failures > 0));
  const asksWhy = status === 'pending' || status === 'failed' || needsAdvice;
  const why = useResource<Why>(asksWhy ? `${jobPath(job.id)}/why` : null);
  if (asksWhy) {
    const message = why.data.value?.message.replace(INSTANT, (instant) => localTime(instant).slice(0, 19));
    return <p class="summary">{message ? <Prose text={`${capitalize(message)}.`} /> : '\u00a0'}</p>;
  }
  if (status === 'running') {
    const verb = isResumed(job.attempts_log.at(-1)) ? 'resumed' : 'started';
    return (
      <p class="summary">
        Attempt {job.attempts + 1} {verb} {job.started_at && <When at={job.started_at} />}
        {job.worker && ` on ${workerName(job.worker)}`}.
      </p>
    );
  }
  const verb = { completed: 'Completed', dead: 'Died', cancelled: 'Cancelled' }[status];
  return (
    <p class="summary">
      {verb} {job.completed_at && <When at={job.completed_at} />}
      {job.attempts > 0 && ` on attempt ${job.attempts}`}.
    </p>
  );
}

function Times({ job }: { job: JobDetails }) {
  const times = timesOf(job, job.completed_at ? now() : tickingNow());
  if (!times) return null;
  return (
    <p class="times">
      <span title="Since the job first started">
        <b>{duration(times.elapsed_ms)}</b> elapsed
      </span>{' '}
      <span title="While the handler was running">
        {times.isPartial && 'at least '}
        <b>{duration(times.working_ms)}</b> working
      </span>
    </p>
  );
}
