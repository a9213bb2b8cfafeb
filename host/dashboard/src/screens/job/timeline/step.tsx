/** The row of a step, a sleep or a wait. */

import { useSignal } from '@preact/signals';

import { ALLOWED } from '../../../actions';
import type { JobDetails, Step, StepValue } from '../../../api/schema';
import { bytes, count, duration, localTime, plural, times } from '../../../format';
import { isJson, pretty } from '../../../json';
import type { Axis } from '../../../timeline/axis';
import type { StepRow } from '../../../timeline/rows';
import { countOf, shownValue } from '../../../timeline/waits';
import { Action } from '../../../ui/action';
import { CopyButton } from '../../../ui/copy';
import { type Look, UNKNOWN } from '../../../ui/status';
import { TimeOfDay, When } from '../../../ui/time';
import { askRetryFrom } from '../dialogs';
import { Awaited } from './awaited';
import { CANCELLED, DONE, ErrorText, FAILED, Line, RUNNING, WAITING, WARNING } from './line';

const LOOKS: Record<string, Look> = {
  finished: DONE,
  failed: FAILED,
  timed_out: WARNING,
  running: RUNNING,
  waiting: WAITING,
  abandoned: CANCELLED,
  interrupted: WARNING,
};

/** Characters of a step's value that are shown before it is expanded. */
const PREVIEW_LENGTH = 80;

interface Props {
  job: JobDetails;
  row: StepRow;
  axis: Axis;
  stored: StepValue | undefined;
}

export function StepLine({ job, row, axis, stored }: Props) {
  const { step } = row;
  const isOpen = useSignal(false);
  const value = shownValue(step, stored?.value ?? null);
  const title = (
    <>
      <button type="button" aria-expanded={isOpen.value} onClick={() => { isOpen.value = !isOpen.value; }}>
        {step.name}
      </button>
      {step.waits_for && <span class="label">{step.waits_for}</span>}
      {step.state === 'failed' && <span class="label bad">{step.caught ? 'failed, caught' : 'failed'}</span>}
      {step.state === 'running' && <span class="label run">running</span>}
      {value !== null && value !== 'null' && !step.jobs && <code class="cut muted">{value.slice(0, PREVIEW_LENGTH)}</code>}
    </>
  );
  return (
    <Line look={lookOf(row)} title={title} at={step.begun_at} bar={{ axis, whole: row, work: step.waits_for ? [] : [row] }} isStep>
      {step.waits_for ? <WaitNote row={row} /> : <WorkNotes step={step} />}
      {step.error !== null && <ErrorText text={step.error} />}
      {step.jobs && <Awaited parent={job.id} name={step.name} jobs={step.jobs} />}
      {isOpen.value && <Details job={job} step={step} value={value} isTruncated={stored?.truncated ?? false} />}
    </Line>
  );
}

function lookOf({ step, winner }: StepRow): Look {
  if (step.jobs && step.state !== 'abandoned') {
    if (countOf(step.jobs, ['dead']) > 0) return step.state === 'waiting' ? { ...WAITING, tone: 'bad' } : FAILED;
    if (step.state === 'finished' && step.failures > 0) return WARNING;
  }
  if (step.state === 'waiting' && winner) return { ...WAITING, tone: 'quiet' };
  return LOOKS[step.state] ?? UNKNOWN;
}

function WorkNotes({ step: { state, failures, interrupted } }: { step: Step }) {
  const earlier = state === 'failed' ? failures - 1 : failures;
  return (
    <>
      {earlier > 0 && <p class="warn">Failed {times(earlier)} before</p>}
      {interrupted > 0 && <p class="warn">Interrupted {times(interrupted)}, so its side effects may already have happened</p>}
    </>
  );
}

function WaitNote({ row: { step, winner } }: { row: StepRow }) {
  const { state, until, jobs, failures } = step;
  if (step.waits_for === 'backoff') return state === 'waiting' && until ? <p class="warn">Next try <When at={until} /></p> : null;
  if (state === 'abandoned') return <p class="muted">{winner ? <>Lost the race to <b>{winner.name}</b></> : 'Abandoned before it was over'}</p>;
  if (state === 'timed_out') return <p class="warn">Timed out without a signal</p>;
  if (state !== 'waiting') {
    const repaired = jobs ? failures - countOf(jobs, ['dead', 'cancelled']) : 0;
    return repaired > 0 ? <p class="warn">Found {plural(failures, 'job')} dead or cancelled at the time</p> : null;
  }
  if (winner) return <p class="muted">Still open, but the handler went on after <b>{winner.name}</b></p>;
  if (jobs) return <p>Waiting for {count(countOf(jobs, ['pending', 'running', 'failed']))} of {plural(countOf(jobs), 'job')}</p>;
  if (!until) return <p>Waiting for this signal (no timeout)</p>;
  if (step.waits_for === 'signal') return <p>Waiting for this signal (times out <When at={until} />)</p>;
  return <p>Wakes <When at={until} />, at <TimeOfDay at={until} /></p>;
}

function Details({ job, step, value, isTruncated }: { job: JobDetails; step: Step; value: string | null; isTruncated: boolean }) {
  const { name, begun_at, finished_at, until, size_bytes } = step;
  const facts = [`Began ${localTime(begun_at)}`];
  if (until && step.waits_for !== 'backoff') facts.push(`set to last ${duration(Math.max(0, Date.parse(until) - Date.parse(begun_at)))}`);
  if (finished_at) facts.push(`ended ${localTime(finished_at)}`);
  return (
    <>
      <p class="muted">{facts.join(' · ')}</p>
      {step.caught && <p class="muted">The handler went on after this failure, so a plain retry keeps it</p>}
      {value !== null && (
        <pre tabIndex={0} aria-label={`Value of ${name}`}>
          {isJson(value) ? pretty(value) : value}
        </pre>
      )}
      <div class="actions">
        {ALLOWED.retry.includes(job.status) && <Action needs="operate" run={() => askRetryFrom(job.id, name)}>Retry from here…</Action>}
        {value !== null && size_bytes !== null && <small>{isTruncated ? `Truncated (${bytes(size_bytes)} in total)` : bytes(size_bytes)}</small>}
        {value !== null && !isTruncated && <CopyButton text={value} what={`the value of ${name}`} />}
      </div>
    </>
  );
}
