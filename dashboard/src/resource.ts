/** Data of the API that loads itself again when the queue changes. */

import { type Signal, signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';

import { ApiError, get } from './api/client';
import { reached } from './live';
import { STALE_MS, repeat } from './repeat';

export interface Resource<T> {
  /** The latest response, which stays while a newer one loads. */
  data: Signal<T | undefined>;
  error: Signal<ApiError | undefined>;
}

/** Says after how many milliseconds data is stale. */
type Staleness<T> = (data: T) => number;

const usual = () => STALE_MS;

/** Data that a component needs while it is shown. `null` loads nothing; a new path drops the data of the old one. */
export function useResource<T>(path: string | null, pace_ms = 1_000, staleAfter: Staleness<T> = usual): Resource<T> {
  const data = useSignal<T | undefined>(undefined);
  const error = useSignal<ApiError | undefined>(undefined);
  useEffect(() => {
    data.value = undefined;
    error.value = undefined;
    return path === null ? undefined : follow({ data, error }, path, pace_ms, staleAfter);
  }, [path, pace_ms, staleAfter]);
  return { data, error };
}

/** Data that every screen needs. */
export function sharedResource<T>(): Resource<T> {
  return { data: signal<T | undefined>(undefined), error: signal<ApiError | undefined>(undefined) };
}

/** Loads `path`, and again after each change, but at most once in `pace_ms`. Returns what stops it. */
export function follow<T>({ data, error }: Resource<T>, path: string, pace_ms: number, staleAfter: Staleness<T> = usual): () => void {
  return repeat(async (signal) => {
    try {
      const response = await get<T>(path, signal);
      reached(true);
      data.value = response;
      error.value = undefined;
      return staleAfter(response);
    } catch (cause) {
      if (signal.aborted) return STALE_MS;
      if (!(cause instanceof ApiError)) throw cause;
      reached(cause.status !== 0);
      error.value = cause;
      return STALE_MS;
    }
  }, pace_ms);
}
