/** The latest events from the stream, together with the most recently finished jobs. */

import type { JobEvent, PluginEvent } from '../../api/events';
import type { Jobs } from '../../api/schema';
import { jobHref, typeHref } from '../../links';
import { type Entry, recent } from '../../live';
import { useResource } from '../../resource';
import { Loaded } from '../../ui/loaded';
import { State, Status } from '../../ui/status';
import { TimeOfDay } from '../../ui/time';

const SHOWN = 10;

export function Feed() {
  const ended = useResource<Jobs>(`v1/jobs?status=completed,dead,cancelled&sort=ended&limit=${SHOWN}`, 5_000);
  return (
    <section>
      <h2>Recent events</h2>
      <Loaded from={ended}>
        {({ jobs }) => {
          const entries = latest(recent.value, jobs);
          if (entries.length === 0) return <p class="nothing">No events yet</p>;
          return (
            <ol class="feed">
              {entries.map((entry) => (entry.kind === 'job' ? <JobLine event={entry.event} /> : <PluginLine event={entry.event} />))}
            </ol>
          );
        }}
      </Loaded>
    </section>
  );
}

function latest(events: Entry[], ended: Jobs['jobs']): Entry[] {
  const streamed = new Set(events.flatMap(({ kind, event }) => (kind === 'job' ? `${event.status} ${event.id}` : [])));
  const polled = ended
    .filter((job) => !streamed.has(`${job.status} ${job.id}`))
    .map((job): Entry => ({ kind: 'job', event: { ...job, outcome: null, at: job.completed_at ?? job.created_at } }));
  return [...events, ...polled].sort((a, b) => Date.parse(b.event.at) - Date.parse(a.event.at)).slice(0, SHOWN);
}

function JobLine({ event }: { event: JobEvent }) {
  return (
    <li>
      <TimeOfDay at={event.at} />
      <Status status={event.status} />
      <a href={jobHref(event.id)}>{event.type}</a>
      <span class="cut muted" title={event.error ?? ''}>
        {event.status !== 'completed' && event.error}
      </span>
    </li>
  );
}

function PluginLine({ event }: { event: PluginEvent }) {
  const isFine = event.reason === null;
  return (
    <li>
      <TimeOfDay at={event.at} />
      <State icon={isFine ? 'info' : 'warning'} tone={isFine ? 'quiet' : 'warn'} text={event.state} />
      <a href={typeHref(event.type)}>{event.type}</a>
      <span class="cut muted">{event.reason ?? 'plugin'}</span>
    </li>
  );
}
