/** Schedules data reloads. */

import { isUnauthorized } from './api/client';
import { revision } from './live';

/** How long data stays fresh if no event announces a change. */
export const STALE_MS = 15_000;
/** The same for responses that the daemon caches. */
export const CACHED_MS = 5_000;
/** The same while a job runs: no event announces its progress. */
export const RUNNING_MS = 2_000;

/** A slow request, such as a search, is followed by a pause this many times as long. */
const REST_FACTOR = 3;

/**
 * Runs `load` now, after each change, and when its data is stale: after as many milliseconds as it returns. Runs never overlap and start
 * at least `pace_ms` apart. A hidden tab loads only once. Returns a function that stops it.
 */
export function repeat(load: (signal: AbortSignal) => Promise<number>, pace_ms: number): () => void {
  const stopped = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  let running = false;
  let again = false;
  let earliest = 0;

  const run = async () => {
    if (isUnauthorized.value || (document.hidden && earliest > 0)) return;
    running = true;
    again = false;
    const start = performance.now();
    const stale_ms = await load(stopped.signal);
    const end = performance.now();
    running = false;
    earliest = Math.max(start + pace_ms, end + Math.min(STALE_MS, REST_FACTOR * (end - start)));
    if (!stopped.signal.aborted) plan(again ? earliest : Math.max(earliest, end + stale_ms));
  };
  const plan = (at: number) => {
    clearTimeout(timer);
    timer = setTimeout(run, Math.max(0, at - performance.now()));
  };

  // A subscription is called at once, which causes the first load.
  const unsubscribe = revision.subscribe(() => {
    if (running) again = true;
    else plan(earliest);
  });
  return () => {
    unsubscribe();
    clearTimeout(timer);
    stopped.abort();
  };
}
