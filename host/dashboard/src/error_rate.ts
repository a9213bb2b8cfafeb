/** How serious a type's error rate is. */

import type { TypeRow } from './api/schema';

/** Occasional failures are normal, and even frequent ones aren't an outage once retries have fixed them all. */
export function errorSeverity({ error_rate, failed, dead }: TypeRow): 'bad' | 'warn' | null {
  if (error_rate === null || error_rate < 0.1) return null;
  return error_rate >= 0.5 && failed + dead > 0 ? 'bad' : 'warn';
}
