/** Schedules for recurring jobs. */

import { post } from '../api/client';
import type { EnqueuedJob, ScheduleRow } from '../api/schema';
import { duration, localTime, shortId } from '../format';
import { jobHref, jobsHref, typeHref } from '../links';
import { useResource } from '../resource';
import { type Health, SCHEDULE_TAG, healthOf } from '../schedule_health';
import { Action } from '../ui/action';
import { Empty } from '../ui/empty';
import { Loaded } from '../ui/loaded';
import { type Look, None, State, Status } from '../ui/status';
import { When } from '../ui/time';

const EXAMPLE = '[schedules.hourly]\ntype = "flaky"\nevery = "1h"';

const LOOKS: Record<Health, Look> = {
  invalid: { icon: 'dead', tone: 'bad' },
  failing: { icon: 'dead', tone: 'bad' },
  retrying: { icon: 'failed', tone: 'warn' },
  paused: { icon: 'paused', tone: 'warn' },
  active: { icon: 'completed', tone: 'quiet' },
};

export function Schedules() {
  const schedules = useResource<{ schedules: ScheduleRow[] }>('v1/schedules', 2_000);
  return (
    <section>
      <header class="bar">
        <h1>Schedules</h1>
      </header>
      <Loaded from={schedules}>
        {(data) =>
          data.schedules.length === 0 ? (
            <Empty title="No schedules" command={EXAMPLE}>
              Add one to jobq.toml:
            </Empty>
          ) : (
            <Table schedules={data.schedules} />
          )
        }
      </Loaded>
    </section>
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
