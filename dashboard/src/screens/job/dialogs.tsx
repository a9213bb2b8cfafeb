/** The dialogs that change one job. */

import { changeJob, describeEnqueued, enqueuer } from '../../actions';
import { jobPath, post, sendJson } from '../../api/client';
import type { JobDetails } from '../../api/schema';
import { jobBody } from '../../commands';
import { localTime } from '../../format';
import { isJson, pretty, withJson } from '../../json';
import { jobHref, jobsHref } from '../../links';
import { go } from '../../router';
import { ask } from '../../ui/dialog';
import { PayloadField, StartField, payloadOf, requireJson, startOf } from '../../ui/fields';

/** Changes the payload of a pending job, or retries another job with a new payload. */
export function askEdit({ id, status, payload }: JobDetails): void {
  const isPending = status === 'pending';
  ask({
    title: isPending ? 'Edit the payload' : 'Retry with another payload',
    body: (
      <>
        {!isPending && <p>The job runs again as soon as a slot is free. Finished steps aren't repeated.</p>}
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
  return `Rescheduled to ${localTime(job.scheduled_at).slice(0, 19)}`;
}

export function askReschedule(job: JobDetails): void {
  ask({
    title: 'Reschedule the job',
    body: (
      <>
        <p>It is scheduled for {localTime(job.scheduled_at).slice(0, 19)}.</p>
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
    body: <p>A new job with the same payload and options is enqueued. It starts from the beginning, so everything it did happens again.</p>,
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
    title: `Retry from the step ${step}?`,
    body: <p>This step and those begun after it run again, so their effects may happen twice. Earlier steps keep their values.</p>,
    action: 'Retry 1 job',
    run: async () => {
      await post(`${jobPath(id)}/retry`, { from_step: step });
      return '1 job retried';
    },
  });
}

export function askCancel(job: JobDetails): void {
  ask({
    title: 'Cancel this job?',
    body: (
      <p>
        If it is running, its handler is asked to stop, and stopped after 5 seconds.
        {job.wait?.kind === 'jobs' && ' The unfinished children that it is waiting for are cancelled too.'}
        {job.children.length > 0 && ' Jobs that need it to complete are cancelled too.'}
      </p>
    ),
    action: 'Cancel the job',
    danger: true,
    run: () => changeJob('cancel', job),
  });
}

export function askDelete(job: JobDetails): void {
  ask({
    title: 'Delete this job?',
    body: <p>Its payload, result, attempts and log are deleted permanently.</p>,
    action: 'Delete the job',
    danger: true,
    run: async () => {
      const done = await changeJob('delete', job);
      go(jobsHref());
      return done;
    },
  });
}
