/** The event payloads of `/v1/events`, which OpenAPI can't describe. */

import type { AttemptOutcome, JobStatus } from './schema';

/** `event: job`: a job that has finished, or whose attempt has failed. */
export interface JobEvent {
  id: string;
  type: string;
  status: JobStatus;
  outcome: AttemptOutcome | null;
  /** The first line. */
  error: string | null;
  at: string;
}

/** `event: plugin`: a plugin's state has changed. */
export interface PluginEvent {
  type: string;
  state: string;
  digest: string | null;
  reason: string | null;
  at: string;
}
