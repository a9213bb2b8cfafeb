/** Schedules for recurring jobs: all, or those of a job type or a pattern (`?type=`). */

import { post } from '../api/client';
import type { EnqueuedJob, ScheduleRow } from '../api/schema';
import { count, duration, localTime, shortId } from '../format';
import { jobHref, jobsHref, schedulesHref, typeHref } from '../links';
import { withType } from '../patterns';
import { useResource } from '../resource';
import { go, place } from '../router';
import { type Health, SCHEDULE_TAG, healthOf } from '../schedule_health';
import { Action } from '../ui/action';
import { Empty } from '../ui/empty';
import { Loaded } from '../ui/loaded';
import { Paged } from '../ui/paged';
import { type Look, None, State, Status } from '../ui/status';
import { When } from '../ui/time';
import { TypeFilter } from '../ui/type_filter';

const EXAMPLE = '[schedules.hourly]\ntype = "flaky"\nevery = "1h"';

/** The daemon lists the recent runs of only this many schedules. */
const WITH_RECENT = 200;

const LOOKS: Record<Health, Look> = {
  invalid: { icon: 'dead', tone: 'bad' },
  failing: { icon: 'dead', tone: 'bad' },
  retrying: { icon: 'failed', tone: 'warn' },
  paused: { icon: 'paused', tone: 'warn' },
  active: { icon: 'completed', tone: 'quiet' },
};

export function Schedules() {
  const type = place.value.query.get('type') ?? '';
  const schedules = useResource<{ schedules: ScheduleRow[] }>(withType('v1/schedules', type), 2_000);
  return (
    <section>
      <header class="bar">
        <h1>Schedules</h1>
        <span class="fill" />
        <TypeFilter value={type} suggestions={schedules.data.value?.schedules ?? []} onSubmit={(type) => go(schedulesHref(type))} />
      </header>
      <Loaded from={schedules}>{(data) => <List type={type} schedules={data.schedules} />}</Loaded>
    </section>
  );
}

function List({ type, schedules }: { type: string; schedules: ScheduleRow[] }) {
  if (schedules.length === 0 && type) return <Empty title={`No schedules for ${type}`} />;
  if (schedules.length === 0) {
    return (
      <Empty title="No schedules" command={EXAMPLE}>
        Add one to jobq.toml:
      </Empty>
    );
  }
  return (
    <>
      {schedules.length > WITH_RECENT && (
        <p class="muted">
          Only the first {WITH_RECENT} of these {count(schedules.length)} schedules show their recent runs and failures. To check another, enter its
          type or a narrower pattern.
        </p>
      )}
      <Paged items={schedules}>{(shown) => <Table schedules={shown} />}</Paged>
    </>
  );
}

function Table({ schedules }: { schedules: ScheduleRow[] }) {
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            <th>Schedule</th>
            <th>State</th>
            <th class="wide">Recent runs</th>
            <th class="wide">Type</th>
            <th class="wide">Frequency</th>
            <th class="number wide">Next run</th>
            <th class="number wide">Last run</th>
            <th>
              <span class="offscreen">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {schedules.map((schedule) => (
            <Row key={schedule.name} schedule={schedule} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Row({ schedule }: { schedule: ScheduleRow }) {
  const { name, type, error, paused_at, next_at, last_at, upcoming, recent } = schedule;
  const health = healthOf(schedule);
  const path = `v1/schedules/${encodeURIComponent(name)}`;
  const run = async () => {
    const { id, added } = await post<EnqueuedJob>(`${path}/run`);
    return added ? `Enqueued job ${shortId(id)}` : `Nothing was enqueued: job ${shortId(id)} hasn't finished`;
  };
  const toggle = async () => {
    await post(`${path}/${paused_at ? 'resume' : 'pause'}`);
    return `${paused_at ? 'Resumed' : 'Paused'} ${name}`;
  };
  const next = next_at && !paused_at ? <When at={next_at} /> : null;
  return (
    <tr data-row>
      <th scope="row">
        <a href={jobsHref({ tag: [`${SCHEDULE_TAG}=${name}`] })}>{name}</a>
        <small class="narrow">
          {health}
          {next && <>, next {next}</>}
        </small>
        {error && <p class="message bad">{error}</p>}
      </th>
      <td>
        <State {...LOOKS[health]} text={health} />
      </td>
      <td class="runs wide">
        {recent.length === 0 && <None />}
        {recent.toReversed().map(({ id, status }) => (
          <a key={id} href={jobHref(id)} title={`${shortId(id)} ${status}`}>
            <Status status={status} />
          </a>
        ))}
      </td>
      <td class="wide">
        <a href={typeHref(type)}>{type}</a>
      </td>
      <td class="wide">
        {schedule.cron !== null ? <code>{schedule.cron}</code> : `every ${duration(schedule.every_ms ?? 0)}`}
        {schedule.cron !== null && schedule.zone && <small> {schedule.zone}</small>}
      </td>
      <td class="number wide" title={upcoming.map(localTime).join('\n')}>
        {next ?? <None />}
      </td>
      <td class="number wide">{last_at ? <When at={last_at} /> : <span class="muted">never</span>}</td>
      <td class="buttons">
        <Action needs="operate" run={run}>Run now</Action>
        <Action needs="operate" run={toggle}>{paused_at ? 'Resume' : 'Pause'}</Action>
      </td>
    </tr>
  );
}
