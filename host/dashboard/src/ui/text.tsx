/** Shows a payload or result of any size, pretty-printed or raw. */

import { useSignal } from '@preact/signals';
import { useMemo } from 'preact/hooks';

import { bytes } from '../format';
import { isJson, pretty } from '../json';
import { CopyButton } from './copy';

/** The number of characters shown initially. Many more would block the page during layout. */
const SHOWN = 50_000;
/** How many more are shown on demand. */
const MORE = 200_000;

export function TextView({ title, text, file }: { title: string; text: string; file: string }) {
  const raw = useSignal(false);
  const limit = useSignal(SHOWN);
  const canIndent = useMemo(() => isJson(text), [text]);
  const size = useMemo(() => new Blob([text]).size, [text]);
  const isRaw = raw.value || !canIndent;
  const chosen = useMemo(() => (isRaw ? text : pretty(text, limit.value)), [text, isRaw, limit.value]);
  const shown = chosen.slice(0, limit.value);
  return (
    <section class="text">
      <header class="bar">
        <h2>{title}</h2>
        <small>{bytes(size)}</small>
        {canIndent && (
          <div class="segments" role="group" aria-label={`${title} format`}>
            <button type="button" aria-pressed={!raw.value} onClick={() => { raw.value = false; }}>
              Pretty
            </button>
            <button type="button" aria-pressed={raw.value} onClick={() => { raw.value = true; }}>
              Raw
            </button>
          </div>
        )}
        <CopyButton text={text} what={`the ${title.toLowerCase()}`} />
      </header>
      <pre tabIndex={0} aria-label={title}>
        {shown}
      </pre>
      {shown.length < chosen.length && (
        <p class="rest">
          Truncated.{' '}
          <button type="button" class="link" onClick={() => { limit.value += MORE; }}>
            Show more
          </button>{' '}
          <button type="button" class="link" onClick={() => download(text, file)}>
            Download
          </button>
        </p>
      )}
    </section>
  );
}

function download(text: string, file: string): void {
  const url = URL.createObjectURL(new Blob([text], { type: 'application/json' }));
  const link = document.createElement('a');
  link.href = url;
  link.download = file;
  link.click();
  URL.revokeObjectURL(url);
}
