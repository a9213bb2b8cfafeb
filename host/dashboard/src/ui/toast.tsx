/** The outcome of an action, shown briefly. */

import { signal } from '@preact/signals';

const SHOWN_MS = 6_000;

const message = signal<{ text: string; tone: string } | null>(null);
let timer: ReturnType<typeof setTimeout> | undefined;

export function toast(text: string, tone: 'ok' | 'bad' = 'ok'): void {
  message.value = { text, tone };
  clearTimeout(timer);
  timer = setTimeout(() => {
    message.value = null;
  }, SHOWN_MS);
}

export function Toast() {
  return (
    <div class="toast" role="status" aria-live="polite" data-tone={message.value?.tone} data-shown={message.value !== null}>
      {message.value?.text}
    </div>
  );
}
