/** A state as an icon and a label, so that it never relies on colour or shape alone. */

import type { JobStatus, JobSummary } from '../api/schema';
import { Icon, type IconName } from './icon';

/** `warn` will be retried, and `bad` needs attention. */
export type Tone = 'ok' | 'run' | 'warn' | 'bad' | 'quiet';

export interface Look {
  icon: IconName;
  tone: Tone;
}

/** For a state that a newer daemon knows and this page doesn't. */
export const UNKNOWN: Look = { icon: 'info', tone: 'quiet' };

export const TONES: Record<JobStatus, Tone> = {
  pending: 'quiet',
  running: 'run',
  completed: 'ok',
  failed: 'warn',
  dead: 'bad',
  cancelled: 'quiet',
};

const WAITING_ICONS = { due: 'pending', scheduled: 'scheduled', blocked: 'blocked', suspended: 'paused', stuck: 'blocked' } as const;

/** With `waiting`, a pending job is shown as due, scheduled, blocked or suspended, and a failed one as stuck. */
export function Status({ status, waiting }: { status: JobStatus; waiting?: JobSummary['waiting'] }) {
  if (waiting === 'stuck') return <State icon={WAITING_ICONS.stuck} tone={TONES.failed} text={waiting} />;
  if (status === 'pending' && waiting) return <State icon={WAITING_ICONS[waiting]} tone="quiet" text={waiting} />;
  return <State icon={status} tone={TONES[status]} text={status} />;
}

export function State({ icon, tone, text }: Look & { text: string }) {
  return (
    <span class={`state ${tone}`}>
      <Icon name={icon} />
      <span class="word">{text}</span>
    </span>
  );
}

/** Stands in for a missing value. */
export function None() {
  return <span class="muted">–</span>;
}
