/** Confirmations of changes to many jobs. Each changes only the jobs that its title counts. */

import type { ComponentChildren } from 'preact';

import { type Counted, DONE, MAX_SELECTION, type Seen, type Verb, changeJobs, countJobs, statesOf } from '../actions';
import type { DeadGroup } from '../api/schema';
import { type Filters, chips, timeOf, toBody } from '../filters';
import { capitalize, count, plural } from '../format';
import { Action } from '../ui/action';
import { ask } from '../ui/dialog';
import { toast } from '../ui/toast';

const CONSEQUENCES: Record<Verb, string> = {
  retry: "They run again as soon as a slot is free. Finished steps aren't repeated.",
  cancel: 'Running handlers are asked to stop, and stopped after 5 seconds. Jobs that depend on these are cancelled too.',
  delete: 'Their payloads, results, attempts and logs are deleted permanently.',
};

function confirm(verb: Verb, { matched, apply }: Counted, which: ComponentChildren): void {
  if (matched === 0) return toast(`None of these jobs can be ${DONE[verb]}`, 'bad');
  const action = `${capitalize(verb)} ${plural(matched, 'job')}`;
  const body = (
    <>
      <p>{which}</p>
      {matched === MAX_SELECTION && <p>This is the most that can be changed at once. Repeat the action for any others.</p>}
      <p>{CONSEQUENCES[verb]}</p>
    </>
  );
  ask({ title: `${action}?`, body, action, danger: verb !== 'retry', run: apply });
}

export async function confirmMatching(verb: Verb, filters: Filters): Promise<void> {
  const status = statesOf(verb, filters);
  const filter = { ...toBody({ ...filters, status }), by: timeOf(filters) };
  const counted = await countJobs(verb, `v1/jobs/${verb}`, { filter, limit: MAX_SELECTION });
  const narrowed = chips(filters).map((chip) => `${chip.label.toLowerCase()} ${chip.value}`).join(', ');
  const which = (
    <>
      The jobs that are <b>{status.join(' or ')}</b> right now{narrowed && <> and match: <b>{narrowed}</b></>}. Later ones aren't affected.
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
  confirm(verb, { matched: jobs.length, apply }, `The selected jobs that can be ${DONE[verb]}.`);
}

export function RetryGroup({ group }: { group: DeadGroup }) {
  const run = async () => {
    const counted = await countJobs('retry', `v1/dead/${encodeURIComponent(group.fingerprint)}/retry`, {});
    confirm('retry', counted, <>The dead {group.type} jobs with the error <code>{group.pattern}</code></>);
  };
  return (
    <Action needs="operate" run={run}>
      Retry {count(group.count)}…
    </Action>
  );
}
