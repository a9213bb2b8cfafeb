/** The action buttons for a job. */

import { useRef } from 'preact/hooks';

import { ALLOWED, type Verb, changeJob } from '../../actions';
import { hasToken } from '../../api/client';
import type { JobDetails } from '../../api/schema';
import { commandLine, curl } from '../../commands';
import { ENDED_STATUSES } from '../../filters';
import { nextSleep } from '../../timeline/waits';
import { Action } from '../../ui/action';
import { copy } from '../../ui/copy';
import { askCancel, askDelete, askEdit, askReschedule, askRunAgain, reschedule, wake } from './dialogs';
import { askSignal } from './signals';

export function JobActions({ job }: { job: JobDetails }) {
  const allows = (verb: Verb) => ALLOWED[verb].includes(job.status);
  const isPending = job.status === 'pending';
  const hasEnded = ENDED_STATUSES.includes(job.status);
  const takesSignals = !hasEnded || job.status === 'dead';
  const waitsFor = job.wait?.kind;
  const sleep = nextSleep(job);
  // A new due time moves the end of a sleep, but can't end a wait for a signal or for other jobs.
  const canReschedule = job.waiting !== null && (job.wait === null || sleep !== undefined);
  return (
    <div class="actions">
      {allows('retry') && <Action needs="operate" primary run={() => changeJob('retry', job)}>Retry</Action>}
      {isPending && job.waiting === 'scheduled' && (
        <Action needs="operate" primary run={() => reschedule(job.id, { in: '0s' })}>Run now</Action>
      )}
      {sleep && <Action needs="operate" primary={waitsFor === sleep.waits_for} run={() => wake(job.id, sleep.name)}>Wake now</Action>}
      {takesSignals && <Action needs="signal" primary={waitsFor === 'signal'} run={() => askSignal(job)}>Send signal…</Action>}
      {canReschedule && <Action needs="operate" run={() => askReschedule(job)}>Reschedule…</Action>}
      {isPending && <Action needs="operate" run={() => askEdit(job)}>Edit payload…</Action>}
      {allows('retry') && <Action needs="operate" run={() => askEdit(job)}>Retry with edits…</Action>}
      {hasEnded && <Action needs="enqueue" run={() => askRunAgain(job)}>Run again…</Action>}
      {allows('cancel') && <Action needs="operate" run={() => askCancel(job)}>Cancel…</Action>}
      {allows('delete') && <Action needs="operate" run={() => askDelete(job)}>Delete…</Action>}
      <CopyMenu job={job} />
    </div>
  );
}

function CopyMenu({ job }: { job: JobDetails }) {
  const menu = useRef<HTMLDetailsElement>(null);
  const pick = (text: string, what: string) => {
    if (menu.current) menu.current.open = false;
    void copy(text, what);
  };
  return (
    <details ref={menu} class="menu">
      <summary>Copy</summary>
      <div>
        <button type="button" onClick={() => pick(commandLine(job), 'the command line')}>
          As command line
        </button>
        <button type="button" onClick={() => pick(curl(job, new URL('v1/jobs', location.href).href, hasToken()), 'the curl command')}>
          As curl
        </button>
      </div>
    </details>
  );
}
