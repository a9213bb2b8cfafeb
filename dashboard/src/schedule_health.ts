/** How a schedule is doing, judged by its latest jobs. */

import type { ScheduleRow } from './api/schema';

export type Health = 'invalid' | 'paused' | 'failing' | 'retrying' | 'active';

export const SCHEDULE_TAG = 'jobq.schedule';

export function healthOf(schedule: ScheduleRow): Health {
  if (schedule.error) return 'invalid';
  if (schedule.paused_at) return 'paused';
  if (deadInARow(schedule) > 0) return 'failing';
  const latest = schedule.recent.find(({ status }) => status === 'failed' || status === 'completed');
  return latest?.status === 'failed' ? 'retrying' : 'active';
}

/** How many of its recent jobs have died since one last completed. */
export function deadInARow({ recent }: ScheduleRow): number {
  const completed = recent.findIndex(({ status }) => status === 'completed');
  return recent.slice(0, completed < 0 ? undefined : completed).filter(({ status }) => status === 'dead').length;
}
