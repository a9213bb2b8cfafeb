/** Shows a long list a page at a time, because thousands of rows that update live would freeze the tab. */

import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';

import { count } from '../format';

interface Props<T> {
  items: T[];
  /** The number of items on a page. */
  size?: number | undefined;
  children: (shown: T[]) => ComponentChildren;
}

export function Paged<T>({ items, size = 100, children }: Props<T>) {
  const pages = useSignal(1);
  const shown = items.slice(0, pages.value * size);
  return (
    <>
      {children(shown)}
      {shown.length < items.length && (
        <p class="more">
          <span role="status">{`Showing ${count(shown.length)} of ${count(items.length)}`}</span>
          <button type="button" onClick={() => { pages.value += 1; }}>
            Show more
          </button>
        </p>
      )}
    </>
  );
}
