/** Links to the screens that take parameters. */

import { type Filters, NO_FILTERS, toQuery } from './filters';

export function jobHref(id: string): string {
  return `#/jobs/${encodeURIComponent(id)}`;
}

export function jobsHref(filters: Partial<Filters> = {}): string {
  const query = toQuery({ ...NO_FILTERS, ...filters }).toString();
  return query ? `#/jobs?${query}` : '#/jobs';
}

export function typeHref(type: string): string {
  return `#/types?type=${encodeURIComponent(type)}`;
}
