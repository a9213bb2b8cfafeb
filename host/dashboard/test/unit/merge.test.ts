import { expect, test } from '@playwright/test';

import type { JobSummary } from '../../src/api/schema';
import { merge } from '../../src/merge';

/** Jobs by their second of creation, newest first. */
const jobs = (...seconds: number[]): JobSummary[] =>
  seconds.map((second) => ({ id: `job-${second}`, created_at: `2026-12-01T03:00:${second}.000Z`, status: 'running' }) as JobSummary);

test('new jobs are counted and move nothing', () => {
  const { rows, arrived, left } = merge(jobs(30, 20), { jobs: jobs(50, 40, 30, 20), next: null, searched_to: null }, 'created');
  expect([rows.map((job) => job.id), arrived, left.size]).toEqual([['job-30', 'job-20'], 2, 0]);
});

test('a row shows the new state of its job', () => {
  const [job] = jobs(30);
  const { rows } = merge(jobs(30), { jobs: [{ ...job!, status: 'dead' }], next: null, searched_to: null }, 'created');
  expect(rows[0]?.status).toBe('dead');
});

test('a job that no longer matches keeps its row, marked', () => {
  const { rows, arrived, left } = merge(jobs(40, 30, 20), { jobs: jobs(40, 20, 10), next: 'more', searched_to: null }, 'created');
  expect([rows.length, arrived, [...left]]).toEqual([3, 0, ['job-30']]);
});

test('a job that new ones have pushed off the page is not marked', () => {
  const { arrived, left } = merge(jobs(30, 20), { jobs: jobs(50, 30), next: 'more', searched_to: null }, 'created');
  expect([arrived, left.size]).toEqual([1, 0]);
});

test('rows that a search did not reach are not marked', () => {
  const { left } = merge(jobs(40, 20), { jobs: [], next: 'more', searched_to: '2026-12-01T03:00:30.000Z' }, 'created');
  expect([...left]).toEqual(['job-40']);
});
