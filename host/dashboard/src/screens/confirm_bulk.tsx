/** Confirmation dialogs for bulk actions. Each affects only the jobs counted in its title. */

import type { ComponentChildren } from 'preact';

import { type Counted, DONE, MAX_SELECTION, type Seen, type Verb, changeJobs, countJobs, statesOf } from '../actions';
import type { DeadGroup } from '../api/schema';
import { type Filters, chips, isNarrowed, timeOf, toBody } from '../filters';
import { capitalize, count, plural } from '../format';
import { Action } from '../ui/action';
import { ask } from '../ui/dialog';
import { toast } from '../ui/toast';

const CONSEQUENCES: Record<Verb, string> = {
  retry: "These jobs will be queued again, without a delay. Finished steps won't be repeated.",
  cancel: 'Running handlers are notified, and sandboxed ones are stopped after 5 seconds. Awaited child jobs, and jobs that require these to complete, are cancelled too.',
  delete: 'Their payloads, results, attempts and logs will be permanently deleted.',
};

function confirm(verb: Verb, { matched, left = {}, apply }: Counted, which: ComponentChildren): void {
  if (matched === 0) return toast(`None of these jobs can be ${DONE[verb]}`, 'bad');
  const action = `${capitalize(verb)} ${plural(matched, 'job')}`;
  const others = Object.entries(left).map(([status, jobs]) => `${count(jobs)} ${status}`).join(', ');
  const body = (
    <>
      <p>{which}</p>
      {others && <p>Other matching jobs won't be {DONE[verb]}: {others}.</p>}
      {matched === MAX_SELECTION && <p>This is the limit for one bulk action. Repeat it for any remaining jobs.</p>}
      <p>{CONSEQUENCES[verb]}</p>
    </>
  );
  ask({ title: `${action}?`, body, action, danger: verb !== 'retry', run: apply });
}

export async function confirmMatching(verb: Verb, filters: Filters): Promise<void> {
  const status = statesOf(verb, filters);
  const by = filters.since || filters.until ? timeOf(filters) : undefined;
  // Without a status, the daemon has the same default, and counts the jobs that it leaves.
  const isDefault = filters.status.length === 0 && !filters.waiting && isNarrowed(filters);
  const filter = { ...toBody(isDefault ? filters : { ...filters, status }), by };
  const counted = await countJobs(verb, `v1/jobs/${verb}`, { filter, limit: MAX_SELECTION });
  const narrowed = chips(filters).map((chip) => `${chip.label.toLowerCase()} ${chip.value}`).join(', ');
  const which = (
    <>
      This applies to jobs that are currently <b>{status.join(' or ')}</b>{narrowed && <> and match: <b>{narrowed}</b></>}. Jobs that arrive later aren't affected.
    </>
  );
  confirm(verb, counted, which);
}

export function confirmSelected(verb: Verb, jobs: Seen[], onDone: () => void): void {
  const apply = async () => {
    const done = await changeJobs(verb, jobs);
    onDone();
    return done;
  };
  confirm(verb, { matched: jobs.length, apply }, `This applies to the selected jobs that can be ${DONE[verb]}.`);
}

export function RetryGroup({ group }: { group: DeadGroup }) {
  const run = async () => {
    const counted = await countJobs('retry', 'v1/jobs/retry', { filter: { dead_group: group.fingerprint } });
    confirm('retry', counted, <>This applies to dead {group.type} jobs with the error <code>{group.pattern}</code></>);
  };
  return (
    <Action needs="operate" run={run}>
      Retry {count(group.count)}…
    </Action>
  );
}
