/** The row of an attempt. */

import type { AttemptOutcome, JobDetails } from '../../../api/schema';
import { bytes, duration, shortCount, shortDigest, times, workerName } from '../../../format';
import type { Axis } from '../../../timeline/axis';
import type { AttemptRow } from '../../../timeline/rows';
import { type Look, UNKNOWN } from '../../../ui/status';
import { CANCELLED, DONE, ErrorText, FAILED, Line, RUNNING, SCHEDULED, WAITING, WARNING } from './line';

const LOOKS: Record<AttemptOutcome | 'running' | 'waiting' | 'dead', Look> = {
  running: RUNNING,
  waiting: WAITING,
  completed: DONE,
  failed: FAILED,
  dead: FAILED,
  trapped: FAILED,
  timed_out: FAILED,
  out_of_fuel: FAILED,
  out_of_memory: FAILED,
  lost: WARNING,
  cancelled: CANCELLED,
  snoozed: SCHEDULED,
  continued: SCHEDULED,
  stuck: WARNING,
  requeued: { icon: 'failed', tone: 'quiet' },
};

export function AttemptLine({ job, row, axis }: { job: JobDetails; row: AttemptRow; axis: Axis }) {
  const { runs, last, snoozes } = row;
  const state = stateOf(row, job);
  const title = `Attempt ${last.attempt} ${state.replaceAll('_', ' ')}`;
  return (
    <Line look={LOOKS[state] ?? UNKNOWN} title={title} at={new Date(row.start).toISOString()} bar={{ axis, whole: row, work: runs }}>
      <p class="muted">{factsOf(row).join(' · ')}</p>
      {snoozes > 0 && <p>Snoozed {times(snoozes)}</p>}
      {runs.some((run) => run.ended?.denied) && <p class="warn">Denied access, so work may be missing. The log says what to grant.</p>}
      {last.ended?.error && <ErrorText text={last.ended.error} />}
    </Line>
  );
}

function stateOf({ last, isOpen }: AttemptRow, job: JobDetails): keyof typeof LOOKS {
  if (!last.ended) return 'running';
  if (!last.isSuspension) return last.ended.outcome;
  if (isOpen) return 'waiting';
  return job.status === 'dead' ? 'dead' : 'cancelled';
}

function factsOf({ runs, queued_ms }: AttemptRow): string[] {
  const ended = runs.flatMap((run) => run.ended ?? []);
  const workers = new Set(runs.flatMap((run) => run.worker ?? []).map(workerName));
  const versions = new Set(ended.flatMap((run) => run.digest ?? []).map(shortDigest));
  const memory = Math.max(0, ...ended.map((run) => run.peak_memory_bytes ?? 0));
  const fuel = ended.reduce((sum, run) => sum + (run.fuel ?? 0), 0);
  const computed = ended.reduce((sum, run) => sum + (run.computed_ms ?? 0), 0);
  const waited = ended.reduce((sum, run) => sum + (run.waited_ms ?? 0), 0);
  const facts = [];
  if (workers.size > 0) facts.push(`on ${[...workers].join(', ')}`);
  facts.push(`queued ${duration(queued_ms)}`);
  if (ended.some((run) => run.computed_ms !== null)) facts.push(`computed ${duration(computed)}`, `waited ${duration(waited)}`);
  if (versions.size > 0) facts.push(`version ${[...versions].join(', then ')}`);
  if (ended.some((run) => run.warm)) facts.push('warm');
  if (memory > 0) facts.push(bytes(memory));
  if (fuel > 0) facts.push(`${shortCount(fuel)} fuel`);
  return facts;
}
