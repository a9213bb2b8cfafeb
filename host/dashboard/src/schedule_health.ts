/** A schedule's health, based on its most recent jobs. */

import type { ScheduleRow } from './api/schema';

export type Health = 'invalid' | 'paused' | 'failing' | 'retrying' | 'active';

export const SCHEDULE_TAG = 'jobq.schedule';

export function healthOf(schedule: ScheduleRow): Health {
  if (schedule.error) return 'invalid';
  if (schedule.paused_at) return 'paused';
  const statuses = schedule.recent.map(({ status }) => status);
  const sinceSuccess = statuses.includes('completed') ? statuses.slice(0, statuses.indexOf('completed')) : statuses;
  if (sinceSuccess.includes('dead')) return 'failing';
  return sinceSuccess.includes('failed') ? 'retrying' : 'active';
}
