import { expect, test } from '@playwright/test';

import type { Attempt, JobDetails, Step, Wait } from '../../src/api/schema';
import { type AttemptRow, waterfall } from '../../src/waterfall';

const START = Date.parse('2026-12-01T03:00:00.000Z');
const at = (second: number) => new Date(START + second * 1_000).toISOString();
const attempt = (lease: number, second: number, duration_ms = 2_000) => ({ attempt: lease, lease, started_at: at(second), duration_ms }) as Attempt;
const step = (lease: number, from: number, to: number | null) => ({ lease, begun_at: at(from), finished_at: to === null ? null : at(to) }) as Step;

function layOut(rest: Partial<JobDetails>, second = 0) {
  const job = { created_at: at(0), attempts: 0, attempts_log: [], changes: [], steps: [], ...rest } as JobDetails;
  const laidOut = waterfall(job, START + second * 1_000);
  return { ...laidOut, attempts: laidOut.rows.filter((row): row is AttemptRow => row.kind === 'attempt') };
}

test('attempts and changes are in order, with the waits between them', () => {
  const changes = [{ time: at(5), who: 'ana@web-1', action: 'retried', detail: '' }];
  const { rows, attempts } = layOut({ attempts_log: [attempt(1, 1), attempt(2, 8)], changes });
  expect(rows.map((row) => row.kind)).toEqual(['attempt', 'change', 'attempt']);
  expect(attempts.map((row) => row.waited_ms)).toEqual([1_000, 5_000]);
});

test('running time is to scale, however long the backoff', () => {
  const [first, second] = layOut({ attempts_log: [attempt(1, 0, 1_000), attempt(2, 86_400, 3_000)] }).attempts.map((row) => row.span);
  expect(first!.width).toBeCloseTo(0.23);
  expect(second!.width).toBeCloseTo(0.69);
  expect(second!.left + second!.width).toBeCloseTo(1);
});

test('a hundred instant attempts fit on the axis', () => {
  const last = layOut({ attempts_log: Array.from({ length: 100 }, (_, n) => attempt(n, n, 0)) }).attempts.at(-1)!.span;
  expect(last.left + last.width).toBeCloseTo(1);
});

test('a step lies within the attempt of its lease, and an unfinished one lasts to its end', () => {
  const forgotten = step(1, 0, 1);
  const running = { status: 'running', started_at: at(20), lease: 3, attempts: 2 } as const;
  const steps = [forgotten, step(2, 10, 11), step(3, 21, null)];
  const { attempts, earlierSteps } = layOut({ ...running, attempts_log: [attempt(2, 10)], steps }, 25);
  expect(attempts.map((row) => [row.number, row.steps.map(({ span }) => span.duration_ms)])).toEqual([[2, [1_000]], [3, [4_000]]]);
  expect(earlierSteps).toEqual([forgotten]);
});

test('a wait extends into the gap between attempts, and shows how long it really took', () => {
  const snoozed = { ...attempt(1, 0), outcome: 'snoozed' } as Attempt;
  const wait = { name: 'go' } as Wait;
  const waiting = layOut({ attempts_log: [snoozed], steps: [{ ...step(1, 1, null), name: 'go' }], wait }, 60).attempts[0]!;
  const open = waiting.steps[0]!.span;
  expect(open.duration_ms).toBe(59_000);
  expect(open.left + open.width).toBeCloseTo(1);
  expect(waiting.span.left + waiting.span.width).toBeCloseTo(0.96);

  const [first, second] = layOut({ attempts_log: [snoozed, attempt(2, 100)], steps: [step(2, 1, 101)] }).attempts;
  const finished = second!.steps[0]!.span;
  expect(finished.duration_ms).toBe(100_000);
  expect(finished.left).toBeCloseTo(first!.span.left + first!.span.width);
});
