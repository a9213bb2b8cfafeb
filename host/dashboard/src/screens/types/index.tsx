/** Job types and their plugins: the list, those that match a pattern (`?type=acme.*`), or one of them (`?type=mail`). */

import type { Plugin, Plugins, TypeRow, Types as TypeList } from '../../api/schema';
import { errorSeverity } from '../../error_rate';
import { WAITING_STATUSES } from '../../filters';
import { count, duration, percent, plural } from '../../format';
import { jobsHref, typeHref } from '../../links';
import { isPattern, withType } from '../../patterns';
import { useResource } from '../../resource';
import { go, place } from '../../router';
import { Empty } from '../../ui/empty';
import { Figure, Figures } from '../../ui/figures';
import { Loaded } from '../../ui/loaded';
import { None } from '../../ui/status';
import { Age } from '../../ui/time';
import { TypeFilter } from '../../ui/type_filter';
import { pluginsOf, versionsOf } from '../../versions';
import { Enqueue } from '../enqueue';
import { Charts } from '../overview/charts';
import { ExternalWorkers } from '../workers';
import { PauseButton } from './pause';
import { Peaks } from './peaks';
import { PluginDetails } from './plugin';
import { TypeState, TypeTable } from './table';

export function Types() {
  const type = place.value.query.get('type') ?? '';
  const types = useResource<TypeList>(withType('v1/types', type), 2_000);
  const isList = type === '' || isPattern(type);
  // Without the name, an idle deployed type would get the grants and limits of its ceiling.
  const plugins = useResource<Plugins>(withType('v1/plugins', isList ? '' : type), 2_000);
  const show = (list: TypeList, all: Plugin[]) => {
    if (isList) return <ManyTypes pattern={type} list={list} plugins={all} />;
    const row = list.types.find((row) => row.type === type);
    if (row) return <OneType key={type} row={row} plugins={pluginsOf(row, all)} />;
    return (
      <Empty title={`Unknown job type: ${type}`}>
        It has no handler and no waiting jobs. <a href={jobsHref({ type })}>Show its past jobs</a>.
      </Empty>
    );
  };
  return <Loaded from={types}>{(data) => <Loaded from={plugins}>{(loaded) => show(data, loaded.plugins)}</Loaded>}</Loaded>;
}

/** `pattern` is empty for all types. */
function ManyTypes({ pattern, list: { types, omitted }, plugins }: { pattern: string; list: TypeList; plugins: Plugin[] }) {
  return (
    <section>
      <header class="bar">
        <h1>Types</h1>
        <span class="fill" />
        <TypeFilter value={pattern} suggestions={[...plugins, ...types]} onSubmit={(type) => go(typeHref(type))} />
        {!pattern && <PauseButton type={null} />}
      </header>
      {omitted > 0 && (
        <p class="muted">This list omits {plural(omitted, 'idle deployed type')}. To find one, enter its name or a narrower pattern.</p>
      )}
      {pattern && types.length === 0 ? <Empty title={`No job types match ${pattern}`} /> : <TypeTable types={types} plugins={plugins} />}
    </section>
  );
}

function OneType({ row, plugins }: { row: TypeRow; plugins: Plugin[] }) {
  const { type } = row;
  return (
    <article>
      <header class="head">
        <div>
          <h1>{type}</h1>
          <TypeState row={row} versions={versionsOf(row, plugins)} />
          {row.deployed && <span class="label">deployed</span>}
        </div>
        <div class="actions">
          <PauseButton type={type} />
          <Enqueue type={type} />
          <a class="button" href={jobsHref({ type })}>
            Jobs
          </a>
        </div>
      </header>
      <Numbers row={row} />
      {row.deployed && row.error_rate === null && (
        <p class="muted">Statistics are kept for a limited number of types, so this one may have run jobs that the charts don't show.</p>
      )}
      <Charts type={type} />
      <Peaks type={type} />
      {row.external ? <ExternalWorkers type={type} /> : <PluginDetails row={row} plugins={plugins} />}
    </article>
  );
}

function Numbers({ row }: { row: TypeRow }) {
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
      <Figure name="Error rate" unit="last hour" tone={errorSeverity(row) ?? ''}>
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
