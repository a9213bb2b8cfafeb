/** The overview: alerts, job counts and history. */

import { useMemo } from 'preact/hooks';

import { alerts } from '../../alerts';
import type { DeadGroups, Plugins, Schedules, Status, Types } from '../../api/schema';
import { now } from '../../clock';
import { NO_FILTERS } from '../../filters';
import { count, plural, rate } from '../../format';
import { jobsHref } from '../../links';
import { CACHED_MS } from '../../repeat';
import { type Resource, useResource } from '../../resource';
import { status } from '../../status';
import { Figure, Figures } from '../../ui/figures';
import { FirstJob } from '../../ui/first_job';
import { Loaded } from '../../ui/loaded';
import { None } from '../../ui/status';
import { Age } from '../../ui/time';
import { SearchField } from '../jobs/search_field';
import { TypeTable } from '../types/table';
import { AlertList } from './alert_list';
import { Charts } from './charts';
import { Feed } from './feed';

export function Overview() {
  const types = useResource<Types>('v1/types', 2_000);
  const plugins = useResource<Plugins>('v1/plugins', 2_000);
  const omitted = types.data.value?.omitted ?? 0;
  return (
    <>
      <header class="bar">
        <h1>Overview</h1>
        <span class="fill" />
        <SearchField filters={NO_FILTERS} />
      </header>
      <Loaded from={status}>
        {(data) => (
          <>
            <Attention status={data} types={types} plugins={plugins} />
            <Numbers status={data} hasExternal={types.data.value?.types.some(({ external }) => external) ?? true} />
          </>
        )}
      </Loaded>
      <Charts />
      <div class="columns">
        <section>
          <h2>
            <a href="#/types">Types</a>
          </h2>
          {omitted > 0 && (
            <p class="muted">
              This list omits {plural(omitted, 'idle deployed type')}. <a href="#/types">Find one by name</a>.
            </p>
          )}
          <Loaded from={types}>
            {(data) => <Loaded from={plugins}>{(all) => <TypeTable types={data.types} plugins={all.plugins} brief />}</Loaded>}
          </Loaded>
        </section>
        <Feed />
      </div>
    </>
  );
}

function Attention({ status, types, plugins }: { status: Status; types: Resource<Types>; plugins: Resource<Plugins> }) {
  const schedules = useResource<Schedules>('v1/schedules', 5_000);
  const dead = useResource<DeadGroups>('v1/dead', 2_000, () => CACHED_MS);
  // Measured against the present, a status from before the tab was hidden would make every daemon look silent.
  const loadedAt = useMemo(now, [status]);
  // One failed request must not hide the other alerts.
  const parts = [types, plugins, schedules, dead];
  if (parts.some(({ data, error }) => !data.value && !error.value)) return <p class="alerts loading">Loading…</p>;
  const found = alerts({
    status,
    types: types.data.value?.types ?? [],
    plugins: plugins.data.value?.plugins ?? [],
    schedules: schedules.data.value?.schedules ?? [],
    dead: dead.data.value?.groups ?? [],
    error: parts.map(({ error }) => error.value?.message).find(Boolean),
    now: loadedAt,
  });
  return isNew(status) && found.length === 0 ? <Welcome /> : <AlertList alerts={found} />;
}

function isNew(status: Status): boolean {
  return status.pending + status.running + status.completed + status.failed + status.dead + status.cancelled === 0;
}

function Welcome() {
  return (
    <section class="alerts welcome">
      <h2>The daemon is waiting for its first job</h2>
      <p>Enqueue one from a terminal, or insert a row from your application.</p>
      <FirstJob />
    </section>
  );
}

/** Jobs on external workers don't use slots, so the slot count isn't a limit if there are external types. */
function Numbers({ status, hasExternal }: { status: Status; hasExternal: boolean }) {
  const slots = status.daemons.reduce((sum, daemon) => sum + daemon.slots, 0);
  const { rates } = status;
  return (
    <Figures>
      <Figure name="Running" href={jobsHref({ status: ['running'] })} unit={!hasExternal && `of ${plural(slots, 'slot')}`}>
        {count(status.running)}
      </Figure>
      <Figure name="Pending" href={jobsHref({ status: ['pending'] })}>
        {count(status.pending)}
      </Figure>
      <Figure name="Oldest due">{status.oldest_due ? <Age since={status.oldest_due} /> : <None />}</Figure>
      <Figure name="Awaiting retry" href={jobsHref({ status: ['failed'] })} tone={status.failed > 0 ? 'warn' : ''}>
        {count(status.failed)}
      </Figure>
      <Figure name="Dead" href="#/dead" tone={status.dead > 0 ? 'bad' : ''}>
        {count(status.dead)}
      </Figure>
      <Figure name="Completed" href={jobsHref({ status: ['completed'] })} unit="per min">
        {rates ? rate(rates.completed_per_minute) : <None />}
      </Figure>
      <Figure name="Failed attempts" unit="per min" tone={rates && rates.failed_per_minute > 0 ? 'warn' : ''}>
        {rates ? rate(rates.failed_per_minute) : <None />}
      </Figure>
    </Figures>
  );
}
