/** The server's time. The browser's clock may be wrong, so it is never compared with a timestamp from the API. */

import { signal } from '@preact/signals';

/** The server's time minus `performance.now()`, in milliseconds. */
let offset = 0;

const ticks = signal(0);

export function synchronize(serverTime: string): void {
  offset = Date.parse(serverTime) - performance.now();
  ticks.value += 1;
}

/** Milliseconds since 1970. */
export function now(): number {
  return offset + performance.now();
}

/** Like `now`, but the component or computed signal that calls it is updated every second. */
export function tickingNow(): number {
  void ticks.value;
  return now();
}

export function startClock(): void {
  setInterval(() => {
    if (!document.hidden) ticks.value += 1;
  }, 1_000);
}
