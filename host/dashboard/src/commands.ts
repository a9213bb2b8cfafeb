/** A job as a command line and as an HTTP request, to enqueue it again elsewhere. */

import type { JobDetails } from './api/schema';
import { withJson } from './json';
import { SCHEDULE_TAG } from './schedule_health';

/** The kernel rejects longer arguments. */
const MAX_ARGUMENT_LEN = 100_000;

export function commandLine(job: JobDetails): string {
  const options: [string, string | number | null][] = [
    ['--priority', job.priority || null],
    ['--max-attempts', job.max_attempts],
    ['--timeout', job.timeout_ms === null ? null : `${job.timeout_ms}ms`],
    ['--key', job.unique_key],
    ['--group', job.group_key],
    ...ownTags(job).map(([name, value]): [string, string] => ['--tag', `${name}=${value}`]),
  ];
  const flags = options.filter(([, value]) => value !== null).map(([name, value]) => ` ${name} ${quote(String(value))}`);
  return withInput(`jobq enqueue ${job.type}`, '', job.payload, flags.join(''));
}

/** `url` is the address of `v1/jobs`. */
export function curl(job: JobDetails, url: string, hasToken: boolean): string {
  const token = hasToken ? ' -H "Authorization: Bearer $JOBQ_TOKEN"' : '';
  return withInput(`curl ${quote(url)}${token} -H 'Content-Type: application/json'`, '--data-binary ', jobBody(job), '');
}

/** The body that enqueues a job like this one. The payload is preserved byte for byte. */
export function jobBody(job: JobDetails): string {
  const tags = ownTags(job);
  const fields = {
    type: job.type,
    priority: job.priority || undefined,
    max_attempts: job.max_attempts ?? undefined,
    timeout: job.timeout_ms === null ? undefined : `${job.timeout_ms}ms`,
    key: job.unique_key ?? undefined,
    group: job.group_key ?? undefined,
    tags: tags.length > 0 ? Object.fromEntries(tags) : undefined,
  };
  return withJson(fields, 'payload', job.payload);
}

/** A copy isn't a run of the original's schedule. */
function ownTags(job: JobDetails): [string, string][] {
  return Object.entries(job.tags).filter(([name]) => name !== SCHEDULE_TAG);
}

function withInput(command: string, flag: string, input: string, rest: string): string {
  if (new Blob([input]).size < MAX_ARGUMENT_LEN) return `${command} ${flag}${quote(input)}${rest}`;
  const stdin = flag ? '@-' : '-';
  return `${command} ${flag}${stdin}${rest} <<'END'\n${input}\nEND`;
}

/** Quotes an argument for a POSIX shell. */
export function quote(text: string): string {
  return /^[\w./:=@%+,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
