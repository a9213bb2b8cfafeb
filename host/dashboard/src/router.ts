/** The current location as a signal. Routes live in the fragment (`#/jobs?status=dead`), so the page works at any sub-path. */

import { signal } from '@preact/signals';

export interface Place {
  path: string;
  query: URLSearchParams;
  /** Identifies the history entry: it is the same when Back or Forward returns to it. */
  entry: number;
}

const USER_INPUT = ['wheel', 'touchstart', 'keydown', 'pointerdown'];

const scrollPositions = new Map<number, number>();
let restoring = new AbortController();

export const place = signal<Place>(here());

function here(): Place {
  if (typeof history.state !== 'number') history.replaceState(Math.random(), '');
  const [, path, query] = /^#?([^?]*)(.*)$/s.exec(location.hash) ?? [];
  return { path: path || '/', query: new URLSearchParams(query), entry: history.state as number };
}

/** Opens a link such as `#/jobs`. `replace` changes the current history entry instead of adding one. */
export function go(href: string, { replace = false } = {}): void {
  if (replace) history.replaceState(history.state, '', href);
  else history.pushState(null, '', href);
  arrive();
}

export function startRouter(): void {
  history.scrollRestoration = 'manual';
  addEventListener('popstate', arrive);
}

function arrive(): void {
  scrollPositions.set(place.value.entry, scrollY);
  place.value = here();
  restoreScroll(scrollPositions.get(place.value.entry) ?? 0);
}

/** The screen grows as its data loads, so this keeps scrolling to `top` until the user takes over. */
function restoreScroll(top: number): void {
  restoring.abort();
  scrollTo(0, top);
  if (top === 0) return;
  restoring = new AbortController();
  const { signal } = restoring;
  const observer = new ResizeObserver(() => scrollTo(0, top));
  observer.observe(document.body);
  signal.addEventListener('abort', () => observer.disconnect());
  for (const name of USER_INPUT) addEventListener(name, () => restoring.abort(), { signal, passive: true });
}
