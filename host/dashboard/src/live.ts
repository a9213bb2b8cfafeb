/**
 * Keeps the page current: with an event stream, or by polling while this tab has none.
 *
 * Screens don't read events. They reload when `revision` changes (`resource.ts`), so a lost event does no harm.
 */

import { effect, signal, untracked } from '@preact/signals';

import type { JobEvent, PluginEvent } from './api/events';
import { readStream, type ServerEvent } from './api/sse';
import { holdsStream } from './stream_turn';

const POLL_MS = 5_000;
const RETRY_MS = 3_000;
const SILENCE_MS = 40_000;
const KEPT_EVENTS = 50;

export type Entry = { kind: 'job'; event: JobEvent } | { kind: 'plugin'; event: PluginEvent };

export const isStreaming = signal(false);

/** Whether the latest request got a response. */
export const isReachable = signal(true);

/** Incremented whenever something may have changed. */
export const revision = signal(0);

/** The latest events, newest first. */
export const recent = signal<Entry[]>([]);

let lastId: string | null = null;

export function bump(): void {
  revision.value += 1;
}

export function startPolling(): void {
  document.addEventListener('visibilitychange', bump);
  setInterval(() => {
    if (!isStreaming.value) bump();
  }, POLL_MS);
}

/** Keeps a stream open while this tab owns it. Returns a cleanup function. */
export function followEvents(): () => void {
  return effect(() => {
    if (!holdsStream()) return undefined;
    const stop = new AbortController();
    untracked(() => void connect(stop.signal));
    return () => {
      stop.abort();
      isStreaming.value = false;
    };
  });
}

async function connect(signal: AbortSignal): Promise<void> {
  const onOpen = () => {
    isStreaming.value = true;
    bump();
  };
  while (!signal.aborted) {
    // Polling takes over from a broken stream, and reports the cause.
    await readStream('v1/events', { signal, lastId, silence_ms: SILENCE_MS, onOpen, onEvent: receive }).catch(() => {});
    if (signal.aborted) return;
    isStreaming.value = false;
    bump();
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

function receive({ name, data, id }: ServerEvent): void {
  lastId = id ?? lastId;
  if (name === 'job' || name === 'plugin') {
    const entry = { kind: name, event: JSON.parse(data) as unknown } as Entry;
    recent.value = [entry, ...recent.value.slice(0, KEPT_EVENTS - 1)];
  }
  bump();
}
