/** Links to the screens that take parameters. */

import { type Filters, NO_FILTERS, toQuery } from './filters';
import { withType } from './patterns';

export function jobHref(id: string): string {
  return `#/jobs/${encodeURIComponent(id)}`;
}

export function jobsHref(filters: Partial<Filters> = {}): string {
  const query = toQuery({ ...NO_FILTERS, ...filters }).toString();
  return query ? `#/jobs?${query}` : '#/jobs';
}

/** The page of a type, or the list of the types that match a pattern. */
export function typeHref(type: string): string {
  return withType('#/types', type);
}

export function schedulesHref(type: string): string {
  return withType('#/schedules', type);
}
