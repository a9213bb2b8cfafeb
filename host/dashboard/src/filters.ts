/** The filter of a job list. The URL, the search field and the API use the same names. */

import type { JobStatus } from './api/schema';

/** The filters that take a single string, with their labels. */
const LABELS = {
  search: 'Contains',
  type: 'Type',
  waiting: 'Waiting',
  group: 'Group',
  key: 'Unique key',
  digest: 'Plugin version',
  error: 'Error',
  dead_group: 'Error group',
  id: 'Id',
  enqueued_by: 'Enqueued by',
  since: 'Since',
  until: 'Until',
};

type TextName = keyof typeof LABELS;

export interface Filters extends Record<TextName, string> {
  status: JobStatus[];
  /** `name=value`, all of which a job must have. Names are unique. */
  tag: string[];
}

export type Sort = 'created' | 'ended';

const TEXT_NAMES = Object.keys(LABELS) as TextName[];

export const STATUSES: JobStatus[] = ['pending', 'running', 'failed', 'completed', 'dead', 'cancelled'];
export const WAITING_STATUSES: JobStatus[] = ['pending', 'failed'];
export const ENDED_STATUSES: JobStatus[] = ['completed', 'dead', 'cancelled'];
export const WAITING = ['due', 'scheduled', 'blocked', 'suspended', 'stuck'];

export const NO_FILTERS = { ...Object.fromEntries(TEXT_NAMES.map((name) => [name, ''])), status: [], tag: [] } as unknown as Filters;

/** An invalid filter. Ignoring it would list, and offer to delete, jobs that nobody asked for. */
export class FilterError extends Error {
  readonly hint: string;

  constructor(message: string, hint: string) {
    super(message);
    this.hint = hint;
  }
}

function withFilter(filters: Filters, name: string, value: string): Filters {
  if (name === 'status') return withStatus(filters, value.toLowerCase());
  if (name === 'tag') {
    if (!value.includes('=')) throw new FilterError(`the tag \`${value}\` has no value`, 'use the form `tag:customer=42`');
    return { ...filters, tag: [...filters.tag.filter((tag) => splitTag(tag)[0] !== splitTag(value)[0]), value] };
  }
  if (!isName(name)) {
    const names = ['status', 'tag', ...TEXT_NAMES].join(', ');
    throw new FilterError(`\`${name}\` is not a filter`, `put the text in double quotes to search for it, or use one of: ${names}`);
  }
  if (name === 'waiting' && !WAITING.includes(value)) {
    throw new FilterError(`\`${value}\` is not a valid value for \`waiting\``, `use one of: ${WAITING.join(', ')}`);
  }
  return { ...filters, [name]: value };
}

/** Lists show `scheduled` in place of a status, so it is accepted as one. */
function withStatus(filters: Filters, value: string): Filters {
  if (WAITING.includes(value)) return { ...filters, status: [value === 'stuck' ? 'failed' : 'pending'], waiting: value };
  const asked = value.split(',');
  const unknown = asked.find((name) => !STATUSES.some((status) => status === name));
  if (unknown !== undefined) throw new FilterError(`\`${unknown}\` is not a status`, `use one or more of: ${STATUSES.join(', ')}`);
  return { ...filters, status: STATUSES.filter((status) => asked.includes(status)) };
}

function isName(name: string): boolean {
  return Object.hasOwn(NO_FILTERS, name);
}

function splitTag(tag: string): [string, string] {
  const at = tag.indexOf('=');
  return [tag.slice(0, at), tag.slice(at + 1)];
}

/** Throws a `FilterError` for an unknown name or value. */
export function fromQuery(query: URLSearchParams): Filters {
  return [...query].reduce((filters, [name, value]) => (value ? withFilter(filters, name, value) : filters), NO_FILTERS);
}

export function toQuery(filters: Filters): URLSearchParams {
  const query = new URLSearchParams();
  if (filters.status.length > 0) query.set('status', filters.status.join(','));
  for (const name of TEXT_NAMES) if (filters[name]) query.set(name, filters[name]);
  for (const tag of filters.tag) query.append('tag', tag);
  return query;
}

/** The `filter` of a bulk request. */
export function toBody(filters: Filters): Record<string, unknown> {
  const body: Record<string, unknown> = {};
  if (filters.status.length > 0) body.status = filters.status;
  for (const name of TEXT_NAMES) if (filters[name]) body[name] = filters[name];
  if (filters.tag.length > 0) body.tag = Object.fromEntries(filters.tag.map(splitTag));
  return body;
}

/** The time by which a list is sorted, and to which `since` and `until` refer. */
export function timeOf({ status }: Filters): Sort {
  return status.length > 0 && status.every((one) => ENDED_STATUSES.includes(one)) ? 'ended' : 'created';
}

/** Whether anything but the status narrows the list. */
export function isNarrowed(filters: Filters): boolean {
  return chips(filters).length > 0;
}

/** Quoted text, or `name:value` and `name:"quoted value"` at the start of a word. A URL is not a term. */
const TERM = /"[^"]*"|(?<=^|\s)([a-z_]+):(?!\/\/)(?:"([^"]*)"|(\S*))\s*/gi;

/** Adds what was typed into the search field: `name:value` terms are filters, and the rest is text to search for. Throws a `FilterError`. */
export function withTyped(filters: Filters, typed: string): Filters {
  let found = filters;
  const rest = typed.replace(TERM, (term, written?: string, quoted?: string, plain?: string) => {
    const name = written?.toLowerCase();
    const value = quoted ?? plain;
    // A word such as `refused:` belongs to an error message.
    if (name === undefined || (!value && !isName(name))) return term;
    if (!value) throw new FilterError(`\`${name}:\` has no value`, 'put the value right after the colon, or put the text in double quotes');
    found = withFilter(found, name, value);
    return '';
  });
  // Short ids begin with an ellipsis.
  const text = rest.trim().replace(/^"([^"]*)"$/, '$1').replace(/^…/, '');
  return text ? { ...found, search: text } : found;
}

export interface Chip {
  name: keyof Filters;
  label: string;
  value: string;
  without: Filters;
}

/** The active filters, each with the filters that remain when it is removed. */
export function chips(filters: Filters): Chip[] {
  const texts = TEXT_NAMES.filter((name) => filters[name]).map((name) => ({
    name,
    label: LABELS[name],
    value: filters[name],
    without: { ...filters, [name]: '' },
  }));
  const tags = filters.tag.map((tag) => ({
    name: 'tag' as const,
    label: 'Tag',
    value: tag,
    without: { ...filters, tag: filters.tag.filter((other) => other !== tag) },
  }));
  return [...texts, ...tags];
}
