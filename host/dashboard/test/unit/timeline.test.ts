import { expect, test } from '@playwright/test';

import type { Attempt, AttemptOutcome, AwaitedJob, AwaitedJobs, JobDetails, JobStatus, LogLine, Step, Wait } from '../../src/api/schema';
import { passagesFrom, passagesOf } from '../../src/timeline/replay';
import { timelineOf } from '../../src/timeline/rows';
import { timesOf } from '../../src/timeline/runs';
import { nextSleep, previewOf, shownValue, unawaited } from '../../src/timeline/waits';

/** All times are milliseconds since 1970. */
const at = (ms: number) => new Date(ms).toISOString();

function run(lease: number, start: number, outcome: AttemptOutcome, attempt = 1): Attempt {
  return { attempt, lease, outcome, started_at: at(start), duration_ms: 100 } as Attempt;
}

function step(name: string, lease: number, start: number, end: number | null, rest: Partial<Step> = {}): Step {
  const finished_at = end === null ? null : at(end);
  return { name, lease, attempt: 1, state: 'finished', waits_for: null, jobs: null, begun_at: at(start), finished_at, ...rest } as Step;
}

function job(rest: Partial<JobDetails>): JobDetails {
  const empty = { status: 'pending', created_at: at(0), completed_at: null, wait: null, attempts: 0, attempts_log: [], changes: [], steps: [] };
  return { ...empty, ...rest } as JobDetails;
}

const SLEEP = { waits_for: 'sleep' } as const;
const SIGNAL = { waits_for: 'signal' } as const;

const SLEPT = job({
  status: 'completed',
  completed_at: at(17_200),
  attempts_log: [run(1, 100, 'snoozed'), run(2, 17_100, 'completed')],
  steps: [step('charge', 1, 110, 190), step('nap', 2, 195, 17_110, SLEEP), step('ship', 2, 17_120, 17_150)],
});

test.describe('rows', () => {
  test('the runs around a sleep are one attempt', () => {
    expect(timelineOf(SLEPT, 99_000).rows).toMatchObject([
      { kind: 'attempt', start: 100, end: 17_200, snoozes: 0, isOpen: false, queued_ms: 100 },
      { step: { name: 'charge' } },
      { step: { name: 'nap' }, start: 195, end: 17_110 },
      { step: { name: 'ship' } },
    ]);
    expect(timesOf(SLEPT, 99_000)).toEqual({ elapsed_ms: 17_100, working_ms: 200, isPartial: false });
  });

  test('an open wait and its attempt last until now', () => {
    const waiting = job({ attempts_log: [run(1, 0, 'snoozed')], steps: [step('go', 1, 90, null, { ...SIGNAL, state: 'waiting' })] });
    expect(timelineOf(waiting, 5_000).rows).toMatchObject([{ isOpen: true, end: 5_000 }, { start: 90, end: 5_000 }]);
  });

  test('a snooze before or after a wait is still a snooze', () => {
    const attempts_log = [run(1, 0, 'snoozed'), run(2, 1_000, 'snoozed'), run(3, 2_000, 'snoozed')];
    const { rows } = timelineOf(job({ attempts_log, steps: [step('nap', 3, 1_050, 2_010, SLEEP)] }), 5_000);
    expect(rows[0]).toMatchObject({ snoozes: 2, isOpen: false, runs: [{ isSuspension: false }, { isSuspension: true }, { isSuspension: false }] });
  });

  test('attempts, steps and changes are in order, even if a step seems to precede its attempt', () => {
    const retried = job({
      attempts_log: [run(1, 0, 'failed'), run(2, 1_000, 'failed', 2)],
      changes: [{ time: at(500), who: 'ana@web-1', action: 'retried', detail: '' }],
      steps: [step('send', 2, 998, null, { attempt: 2, state: 'interrupted' })],
    });
    expect(timelineOf(retried, 5_000).rows).toMatchObject([{ start: 0 }, { kind: 'change' }, { kind: 'attempt', start: 998 }, { kind: 'step', end: 1_100 }]);
  });

  test('the steps of a deleted attempt come first', () => {
    const old = job({ attempts_log: [run(200, 9_000, 'failed', 200)], steps: [step('early', 1, 10, 20)] });
    expect(timelineOf(old, 10_000).rows).toMatchObject([{ kind: 'step' }, { kind: 'attempt', start: 9_000 }]);
  });

  test('a step that a suspension interrupted ends with its run', () => {
    const steps = [step('slow', 1, 110, null, { state: 'interrupted' }), ...SLEPT.steps];
    expect(timelineOf({ ...SLEPT, steps }, 99_000).rows[1]).toMatchObject({ step: { name: 'slow' }, end: 200 });
  });

  test('the loser of a race ends with the winner', () => {
    const steps = [step('approve', 2, 90, 17_110, SIGNAL), step('deadline', 1, 90, null, { ...SLEEP, state: 'abandoned' })];
    expect(timelineOf({ ...SLEPT, steps }, 99_000).rows[2]).toMatchObject({ end: 17_110, winner: { name: 'approve' } });
  });

  test('a wait that was cancelled has lost no race', () => {
    const steps = [step('one', 2, 90, 1_010, SIGNAL), step('other', 2, 90, null, { ...SIGNAL, state: 'abandoned' })];
    const cancelled = job({ status: 'cancelled', completed_at: at(4_000), attempts_log: [run(1, 0, 'snoozed'), run(2, 1_000, 'snoozed')], steps });
    expect(timelineOf(cancelled, 9_000).rows).toMatchObject([{ isOpen: false, end: 4_000 }, {}, { end: 4_000, winner: undefined }]);
  });
});

test.describe('waits', () => {
  const child = (id: string, status: JobStatus, type = 'resize'): AwaitedJob => ({ id, status, type, error: null });
  const large: AwaitedJobs = {
    counts: [{ status: 'dead', count: 1 }, { status: 'completed', count: 119 }],
    listed: [child('dead', 'dead'), ...Array.from({ length: 99 }, (_, n) => child(`${n}`, 'completed'))],
  };

  test('a new due time moves the sleep that began after a race', () => {
    const steps = [
      step('approve', 2, 90, 1_010, SIGNAL),
      step('reject', 2, 90, null, { ...SIGNAL, state: 'waiting' }),
      step('deadline', 2, 90, null, { ...SLEEP, state: 'waiting', until: at(30_000) }),
      step('cool-off', 2, 1_050, null, { ...SLEEP, state: 'waiting', until: at(10_000) }),
    ];
    const asleep = job({ wait: {} as Wait, steps });
    expect(nextSleep(asleep)?.name).toBe('cool-off');
  });

  test('a signal shows its value as it was sent, and a sleep shows none', () => {
    expect(shownValue(step('go', 1, 0, 0, SIGNAL), '{"signal":{"by":"ana"}}')).toBe('{"by":"ana"}');
    expect(shownValue(step('work', 1, 0, 0), '{"signal":1}')).toBe('{"signal":1}');
    expect(shownValue(step('nap', 1, 0, 0, SLEEP), '1798761600000')).toBeNull();
  });

  test('a large wait lists only the jobs that have not completed', () => {
    expect(previewOf(large).map(({ id }) => id)).toEqual(['dead']);
    expect(previewOf({ ...large, listed: large.listed.slice(0, 3) })).toHaveLength(3);
  });

  test('the jobs of a wait are not listed again as follow-ups', () => {
    const follow_ups = [child('0', 'completed'), child('unlisted', 'completed'), child('receipt', 'completed', 'mail'), child('stray', 'dead')];
    expect(unawaited(job({ follow_ups, steps: [step('resized', 1, 0, 0, { jobs: large })] })).map(({ id }) => id)).toEqual(['receipt', 'stray']);
  });
});

test.describe('logs', () => {
  const line = (lease: number, time: number, message: string) => ({ lease, time: at(time), message, source: 'log', level: 'info' }) as LogLine;
  /** Returns the messages, with each replayed passage in brackets. */
  const fold = (lines: LogLine[], steps = SLEPT.steps) => {
    const texts = passagesOf(lines, steps).map(({ isReplay, lines }) => {
      const text = lines.map(({ message }) => message).join(' ');
      return isReplay ? `[${text}]` : text;
    });
    return texts.join(' ');
  };

  test('what a resumed run repeats is folded, and what differs is not', () => {
    const lines = [line(1, 101, 'a'), line(1, 102, 'b'), line(2, 17_101, 'a'), line(2, 17_102, 'new'), line(2, 17_110, 'b'), line(2, 17_111, 'c')];
    expect(fold(lines)).toBe('a b [a] new [b] c');
  });

  test('a loop that logs the same text shows each new turn', () => {
    expect(fold([line(1, 101, 'tick'), line(2, 17_110, 'tick'), line(2, 17_110, 'tick')])).toBe('tick [tick] tick');
  });

  test('the same text from a later step is new', () => {
    expect(fold([line(1, 120, 'calling'), line(2, 17_120, 'calling')])).toBe('calling calling');
  });

  test('a retry folds only what precedes the retried step', () => {
    const lines = [line(1, 1, 'start'), line(1, 30, 'refused'), line(2, 500, 'start'), line(2, 510, 'refused')];
    expect(fold(lines, [step('render', 1, 10, 20), step('send', 2, 510, 520)])).toBe('start refused [start] refused');
    expect(fold(lines, [step('send', 2, 510, 520)])).toBe('start refused start refused');
    expect(fold(lines, [])).toBe('start refused start refused');
  });

  test('hiding the first lines cuts a passage', () => {
    const passages = passagesOf([line(1, 1, 'a'), line(2, 2, 'b'), line(2, 3, 'c')], []);
    expect(passagesFrom(passages, 2)).toMatchObject([{ index: 2, lines: [{ message: 'c' }] }]);
  });
});
