/** Job types and their plugins: the list, or one of them (`?type=`). */

import type { Plugin, Plugins, TypeRow, Types as TypeList } from '../../api/schema';
import { now } from '../../clock';
import { WAITING_STATUSES } from '../../filters';
import { count, duration, percent } from '../../format';
import { jobsHref } from '../../links';
import { useResource } from '../../resource';
import { place } from '../../router';
import { Empty } from '../../ui/empty';
import { Figure, Figures } from '../../ui/figures';
import { Loaded } from '../../ui/loaded';
import { None } from '../../ui/status';
import { Age } from '../../ui/time';
import { type Versions, errorSeverity, versionsOf } from '../../versions';
import { Enqueue } from '../enqueue';
import { Charts } from '../overview/charts';
import { ExternalWorkers } from '../workers';
import { PauseButton } from './pause';
import { PluginDetails, Quarantine } from './plugin';
import { TypeState, TypeTable } from './table';

export function Types() {
  const types = useResource<TypeList>('v1/types', 2_000);
  const plugins = useResource<Plugins>('v1/plugins', 2_000);
  const type = place.value.query.get('type');
  const show = (rows: TypeRow[], all: Plugin[]) => {
    if (type === null) return <AllTypes rows={rows} plugins={all} />;
    const row = rows.find((row) => row.type === type);
    if (row) return <OneType key={type} row={row} plugins={all.filter((plugin) => plugin.type === type)} />;
    return (
      <Empty title={`Unknown job type: ${type}`}>
        It has no handler and no waiting jobs. <a href={jobsHref({ type })}>Show its past jobs</a>.
      </Empty>
    );
  };
  return <Loaded from={types}>{(data) => <Loaded from={plugins}>{(loaded) => show(data.types, loaded.plugins)}</Loaded>}</Loaded>;
}

function AllTypes({ rows, plugins }: { rows: TypeRow[]; plugins: Plugin[] }) {
  return (
    <section>
      <header class="bar">
        <h1>Types</h1>
        <span class="fill" />
        <PauseButton type={null} />
      </header>
      <TypeTable types={rows} plugins={plugins} />
    </section>
  );
}

function OneType({ row, plugins }: { row: TypeRow; plugins: Plugin[] }) {
  const { type } = row;
  const versions = versionsOf(row, plugins, now());
  return (
    <article>
      <header class="head">
        <div>
          <h1>{type}</h1>
          <TypeState row={row} versions={versions} />
        </div>
        <div class="actions">
          <PauseButton type={type} />
          <Enqueue type={type} />
          <a class="button" href={jobsHref({ type })}>
            Jobs
          </a>
        </div>
      </header>
      <Quarantine type={type} versions={versions} plugins={plugins} />
      <Numbers row={row} versions={versions} />
      <Charts type={type} />
      {row.external ? <ExternalWorkers type={type} /> : <PluginDetails type={type} plugins={plugins} versions={versions} />}
    </article>
  );
}

function Numbers({ row, versions }: { row: TypeRow; versions: Versions }) {
  const { type } = row;
  return (
    <Figures>
      <Figure name="Running" href={jobsHref({ type, status: ['running'] })} unit={row.max_running !== null && `of ${row.max_running}`}>
        {count(row.running)}
      </Figure>
      <Figure name="Waiting" href={jobsHref({ type, status: WAITING_STATUSES })}>
        {count(row.pending + row.failed)}
      </Figure>
      <Figure name="Oldest due">{row.oldest_due ? <Age since={row.oldest_due} /> : <None />}</Figure>
      <Figure name="Dead" href={jobsHref({ type, status: ['dead'] })} tone={row.dead > 0 ? 'bad' : ''}>
        {count(row.dead)}
      </Figure>
      <Figure name="Error rate" unit="last hour" tone={errorSeverity(row, versions) ?? ''}>
        {row.error_rate === null ? <None /> : percent(row.error_rate)}
      </Figure>
      <Figure name="Run time (p99)">{row.durations ? duration(row.durations.p99_ms) : <None />}</Figure>
      {row.rate !== null && (
        <Figure name="Starts left" unit={`of ${row.rate}`}>
          {count(row.starts_left ?? 0)}
        </Figure>
      )}
    </Figures>
  );
}
