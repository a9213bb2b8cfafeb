/** Pauses and resumes one job type, or all of them. */

import { resumeType } from '../../actions';
import { post } from '../../api/client';
import { status } from '../../status';
import { Action } from '../../ui/action';
import { ask } from '../../ui/dialog';
import { textOf } from '../../ui/fields';

const HOUR = 3_600_000;
const DURATIONS = { '15 minutes': HOUR / 4, '1 hour': HOUR, '2 hours': 2 * HOUR, '1 day': 24 * HOUR };

/** A `type` of `null` means all types. Resuming one type has no effect while all are paused, so that pause comes first. */
export function PauseButton({ type }: { type: string | null }) {
  const paused = status.data.value?.paused;
  if (!paused) return null;
  const pause = paused.find((pause) => pause.type === null) ?? paused.find((pause) => pause.type === type);
  if (!pause) return <Action needs="operate" run={() => askPause(type)}>{type === null ? 'Pause all types…' : 'Pause…'}</Action>;
  return <Action needs="operate" primary run={() => resumeType(pause.type)}>{pause.type === null ? 'Resume all types' : 'Resume'}</Action>;
}

function askPause(type: string | null): void {
  ask({
    title: `Pause ${type ?? 'all types'}?`,
    body: (
      <>
        <p>Running jobs aren't interrupted. Other jobs wait until the pause ends.</p>
        <label>
          Duration
          <select name="for_ms">
            <option value="">Until resumed</option>
            {Object.entries(DURATIONS).map(([label, ms]) => (
              <option key={label} value={ms}>
                {label}
              </option>
            ))}
          </select>
        </label>
        <label>
          Reason (visible to others)
          <input name="reason" maxLength={200} />
        </label>
      </>
    ),
    action: 'Pause',
    run: async (form) => {
      const options = { reason: textOf(form, 'reason') || null, for_ms: Number(textOf(form, 'for_ms')) || null };
      await post(`v1/types/${encodeURIComponent(type ?? '*')}/pause`, options);
      return `Paused ${type ?? 'all types'}`;
    },
  });
}
