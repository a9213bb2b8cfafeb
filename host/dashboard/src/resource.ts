/** API data that reloads when the queue changes. */

import { type Signal, signal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';

import { ApiError, get } from './api/client';
import { isReachable } from './live';
import { STALE_MS, repeat } from './repeat';

export interface Resource<T> {
  /** The latest response, which is kept while a newer one loads. */
  data: Signal<T | undefined>;
  error: Signal<ApiError | undefined>;
}

/** Returns how long the data stays fresh, in milliseconds. */
type Staleness<T> = (data: T) => number;

const usual = () => STALE_MS;

export function sharedResource<T>(): Resource<T> {
  return { data: signal<T | undefined>(undefined), error: signal<ApiError | undefined>(undefined) };
}

/** Data that a component needs while it is shown. `null` loads nothing; a new path drops the data of the old one. */
export function useResource<T>(path: string | null, pace_ms = 1_000, staleAfter: Staleness<T> = usual): Resource<T> {
  const resource = useMemo(() => sharedResource<T>(), [path]);
  useEffect(() => (path === null ? undefined : follow(resource, path, pace_ms, staleAfter)), [resource]);
  return resource;
}

/** Loads `path`, and again after each change, but at most once every `pace_ms`. Returns a function that stops it. */
export function follow<T>({ data, error }: Resource<T>, path: string, pace_ms: number, staleAfter: Staleness<T> = usual): () => void {
  return repeat(async (signal) => {
    const response = await tryGet<T>(path, error, signal);
    if (response === undefined) return STALE_MS;
    data.value = response;
    return staleAfter(response);
  }, pace_ms);
}

/** Returns the response, or `undefined` if the request was aborted or failed. Sets or clears `error`. */
export async function tryGet<T>(path: string, error: Signal<ApiError | undefined>, signal?: AbortSignal): Promise<T | undefined> {
  try {
    const response = await get<T>(path, { signal: signal ?? null });
    isReachable.value = true;
    error.value = undefined;
    return response;
  } catch (cause) {
    if (signal?.aborted) return undefined;
    if (!(cause instanceof ApiError)) throw cause;
    isReachable.value = cause.status !== 0;
    error.value = cause;
    return undefined;
  }
}
