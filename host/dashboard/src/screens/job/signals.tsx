/** The signals that a job has received, and the dialog that sends it one. */

import { ApiError, sendJson } from '../../api/client';
import type { JobDetails, SentSignal, Signal } from '../../api/schema';
import { bytes } from '../../format';
import { withJson } from '../../json';
import { ask } from '../../ui/dialog';
import { requireJson, textOf } from '../../ui/fields';
import { When } from '../../ui/time';

export function Signals({ job: { signals } }: { job: JobDetails }) {
  if (signals.length === 0) return null;
  return (
    <section>
      <h2>Signals</h2>
      <ul class="signals" aria-label="Signals">
        {signals.map((signal) => (
          <Received key={signal.name} signal={signal} />
        ))}
      </ul>
    </section>
  );
}

function Received({ signal: { name, preview, size, sent_at, sent_by } }: { signal: Signal }) {
  const isCut = new Blob([preview]).size < size;
  return (
    <li>
      <b>{name}</b>{' '}
      <span class="muted">
        <When at={sent_at} /> {sent_by === null ? 'via SQL' : `by ${sent_by}`}
      </span>
      <p class="message">
        {preview}
        {isCut && <span class="muted">… ({bytes(size)})</span>}
      </p>
    </li>
  );
}

export function askSignal(job: JobDetails): void {
  ask({
    title: 'Send a signal',
    body: (
      <>
        <p>The job keeps the first signal with each name, even if it isn't waiting for it yet. A signal can't be changed or withdrawn.</p>
        {job.status === 'dead' && <p>This job is dead, so its handler gets the signal only once the job is retried.</p>}
        <label>
          Name
          <input name="name" required autocomplete="off" spellcheck={false} defaultValue={job.wait?.kind === 'signal' ? job.wait.name : ''} />
        </label>
        <label>
          Value (JSON)
          <textarea name="value" rows={6} spellcheck={false} placeholder="null" />
        </label>
      </>
    ),
    action: 'Send signal',
    run: async (form) => {
      // Not trimmed, because the name must match the handler's exactly.
      const name = String(form.get('name'));
      const value = requireJson(textOf(form, 'value') || 'null', 'value');
      const { duplicate } = await sendJson<SentSignal>('POST', 'v1/signals', withJson({ id: job.id, name }, 'value', value));
      if (duplicate) throw ApiError.invalid(`the job has already received the signal \`${name}\`, so nothing was changed`);
      return `Signal ${name} sent`;
    },
  });
}
