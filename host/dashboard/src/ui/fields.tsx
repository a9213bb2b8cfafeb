/** Form fields that several dialogs share, each with a function that reads its value from the submitted form. */

import { useSignal } from '@preact/signals';

import { ApiError } from '../api/client';
import { now } from '../clock';
import { localTime } from '../format';

export function textOf(form: FormData, name: string): string {
  return String(form.get(name) ?? '').trim();
}

export function PayloadField({ initial }: { initial: string }) {
  return (
    <label>
      Payload
      <textarea name="payload" rows={10} spellcheck={false} defaultValue={initial} />
    </label>
  );
}

export function payloadOf(form: FormData): string {
  return requireJson(textOf(form, 'payload'), 'payload');
}

/** Returns `text`, or throws an `ApiError` that names the field if it isn't JSON. */
export function requireJson(text: string, field: string): string {
  try {
    JSON.parse(text);
    return text;
  } catch (error) {
    throw ApiError.invalid(`the ${field} is not valid JSON: ${(error as Error).message}`);
  }
}

const DELAYS = { '0s': 'Now', '5m': 'In 5 minutes', '1h': 'In 1 hour', '1d': 'In 1 day', at: 'At a specific time…' };

export function StartField({ initial }: { initial: keyof typeof DELAYS }) {
  const choice = useSignal<string>(initial);
  return (
    <div class="fields">
      <label>
        Start
        <select name="in" value={choice.value} onChange={(event) => { choice.value = event.currentTarget.value; }}>
          {Object.entries(DELAYS).map(([value, label]) => (
            <option key={value} value={value}>
              {label}
            </option>
          ))}
        </select>
      </label>
      {choice.value === 'at' && (
        <label>
          Time ({Intl.DateTimeFormat().resolvedOptions().timeZone})
          <input type="datetime-local" name="at" required min={localTime(now()).slice(0, 16).replace(' ', 'T')} />
        </label>
      )}
    </div>
  );
}

/** A delay is sent as a duration, so that it is relative to the server's clock. A time is converted from the browser's zone. */
export function startOf(form: FormData): { in: string } | { at: string } {
  return form.has('at') ? { at: new Date(textOf(form, 'at')).toISOString() } : { in: textOf(form, 'in') };
}
