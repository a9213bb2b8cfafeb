/** The dialogs that change one job. */

import { changeJob, describeEnqueued, enqueuer } from '../../actions';
import { jobPath, post, sendJson } from '../../api/client';
import type { JobDetails } from '../../api/schema';
import { jobBody } from '../../commands';
import { localTime } from '../../format';
import { isJson, pretty, withJson } from '../../json';
import { jobHref, jobsHref } from '../../links';
import { go } from '../../router';
import { nextSleep } from '../../timeline/waits';
import { ask } from '../../ui/dialog';
import { PayloadField, StartField, payloadOf, requireJson, startOf } from '../../ui/fields';

/** Changes the payload of a pending job, or retries another job with a new payload. */
export function askEdit({ id, status, payload }: JobDetails): void {
  const isPending = status === 'pending';
  ask({
    title: isPending ? 'Edit payload' : 'Retry with a new payload',
    body: (
      <>
        {!isPending && <p>The job will be queued again, without a delay. Finished steps won't be repeated.</p>}
        <PayloadField initial={isJson(payload) ? pretty(payload) : payload} />
      </>
    ),
    action: isPending ? 'Save payload' : 'Retry 1 job',
    run: async (form) => {
      const body = withJson({}, 'payload', payloadOf(form));
      await (isPending ? sendJson('PATCH', jobPath(id), body) : sendJson('POST', `${jobPath(id)}/retry`, body));
      return isPending ? 'Payload saved' : '1 job retried';
    },
  });
}

export async function reschedule(id: string, start: ReturnType<typeof startOf>): Promise<string> {
  const job = await sendJson<Pick<JobDetails, 'scheduled_at'>>('PATCH', jobPath(id), JSON.stringify(start));
  return `Rescheduled for ${localTime(job.scheduled_at).slice(0, 19)}`;
}

/** `sleep` is the name of the sleep that would end first. */
export async function wake(id: string, sleep: string): Promise<string> {
  await reschedule(id, { in: '0s' });
  return `Sleep ${sleep} ended`;
}

export function askReschedule(job: JobDetails): void {
  const sleep = nextSleep(job);
  ask({
    title: 'Reschedule job',
    body: (
      <>
        <p>Currently scheduled for {localTime(job.scheduled_at).slice(0, 19)}.</p>
        {sleep && <p>The sleep <b>{sleep.name}</b> will end at the new time.</p>}
        <StartField initial="1h" />
      </>
    ),
    action: 'Reschedule',
    run: (form) => reschedule(job.id, startOf(form)),
  });
}

export function askRunAgain(job: JobDetails): void {
  const enqueue = enqueuer();
  ask({
    title: 'Run this job again?',
    body: <p>This enqueues a new job with the same payload, priority, limits, keys and tags, but without dependencies or a start deadline. It starts from the beginning, so any side effects are repeated.</p>,
    action: 'Run again',
    run: async () => {
      requireJson(job.payload, 'payload');
      const copy = await enqueue(jobBody(job));
      if (copy.added) go(jobHref(copy.id));
      return describeEnqueued(copy);
    },
  });
}

export function askRetryFrom(id: string, step: string): void {
  ask({
    title: `Retry from step ${step}?`,
    body: <p>This step and any that started after it will run again, so their side effects may be repeated. Earlier steps keep their values.</p>,
    action: 'Retry 1 job',
    run: async () => {
      await post(`${jobPath(id)}/retry`, { from_step: step });
      return '1 job retried';
    },
  });
}

export function askCancel(job: JobDetails): void {
  const awaitsJobs = job.steps.some((step) => step.state === 'waiting' && step.waits_for === 'jobs');
  const mayHaveChildren = job.follow_ups.length > 0 || job.status === 'running';
  ask({
    title: 'Cancel this job?',
    body: (
      <>
        <p>
          If the job is running, its handler is notified. A sandboxed handler is stopped after 5 seconds.
          {awaitsJobs && ' Any unfinished child jobs that it is waiting for are cancelled too.'}
          {job.children.length > 0 && ' Dependent jobs that require it to complete are cancelled too.'}
        </p>
        {mayHaveChildren && (
          <label class="choice">
            <input type="checkbox" name="children" />
            Also cancel all unfinished jobs that it started, even if it isn't waiting for them
          </label>
        )}
      </>
    ),
    action: 'Cancel job',
    danger: true,
    run: async (form) => {
      const children = form.has('children');
      await post(`${jobPath(job.id)}/cancel`, { children });
      return children ? '1 job cancelled, with the jobs that it started' : '1 job cancelled';
    },
  });
}

export function askDelete(job: JobDetails): void {
  ask({
    title: 'Delete this job?',
    body: <p>Its payload, result, attempts and logs will be permanently deleted.</p>,
    action: 'Delete job',
    danger: true,
    run: async () => {
      const done = await changeJob('delete', job);
      go(jobsHref());
      return done;
    },
  });
}
