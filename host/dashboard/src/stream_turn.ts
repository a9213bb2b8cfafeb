/**
 * Decides which tab holds the event stream: the visible one that was used last. The others poll.
 *
 * Over HTTP/1.1 a browser opens six connections per host for all tabs together, so a stream in each tab would block every request.
 * Web Locks don't exist on plain-HTTP origins, so tabs announce their claims on a channel. No tab ever waits for another.
 */

import { signal } from '@preact/signals';

/** When this tab claimed the stream, or `null` if it doesn't hold it. */
const claimedAt = signal<number | null>(null);

export function holdsStream(): boolean {
  return claimedAt.value !== null;
}

export function startStreamTurns(): void {
  const channel = new BroadcastChannel('jobq.stream');
  const announce = (claim: number | null) => {
    claimedAt.value = claim;
    channel.postMessage(claim);
  };
  const update = () => {
    // The random fraction breaks ties.
    if (!document.hidden && !holdsStream()) announce(Date.now() + Math.random());
    else if (document.hidden && holdsStream()) announce(null);
  };
  channel.onmessage = ({ data: claim }: MessageEvent<number | null>) => {
    if (claim === null) update();
    else if (claim > (claimedAt.value ?? 0)) claimedAt.value = null;
    else channel.postMessage(claimedAt.value);
  };
  document.addEventListener('visibilitychange', update);
  addEventListener('focus', update);
  update();
}
