/** Renders a resource's data, error or loading state. */

import type { ComponentChildren } from 'preact';

import type { Resource } from '../resource';
import { Problem } from './problem';

export function Loaded<T>({ from, children }: { from: Resource<T>; children: (data: T) => ComponentChildren }) {
  const data = from.data.value;
  const error = from.error.value;
  return (
    <>
      {error && error.status !== 0 && error.status !== 401 && <Problem error={error} />}
      {data !== undefined ? children(data) : !error && <p class="loading">Loading…</p>}
    </>
  );
}
