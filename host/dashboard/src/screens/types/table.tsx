/** The job types, failing ones first. */

import type { Plugin, TypeRow } from '../../api/schema';
import { errorSeverity } from '../../error_rate';
import { count, duration, percent, shortDigest } from '../../format';
import { typeHref } from '../../links';
import { Empty } from '../../ui/empty';
import { Paged } from '../../ui/paged';
import { None, State } from '../../ui/status';
import { Age } from '../../ui/time';
import { type Versions, versionsOf } from '../../versions';

const BRIEF_ROWS = 15;

/** `brief` leaves out the rows and columns that don't fit on the overview. */
export function TypeTable({ types, plugins, brief = false }: { types: TypeRow[]; plugins: Plugin[]; brief?: boolean }) {
  if (types.length === 0) {
    return (
      <Empty title="No job types yet" command="jobq plugin new hello --lang rust">
        A .wasm file in the plugin directory serves the type it is named after.
      </Empty>
    );
  }
  const rows = types.toSorted((a, b) => trouble(b) - trouble(a) || Number(isUnused(a)) - Number(isUnused(b)) || a.type.localeCompare(b.type));
  return (
    <Paged items={rows} size={brief ? BRIEF_ROWS : undefined}>
      {(shown) => <Table rows={shown} plugins={plugins} brief={brief} />}
    </Paged>
  );
}

function Table({ rows, plugins, brief }: { rows: TypeRow[]; plugins: Plugin[]; brief: boolean }) {
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            <th>Type</th>
            <th class="wide">State</th>
            <th class="number wide">Running</th>
            <th class="number">Waiting</th>
            <th class="number">Dead</th>
            <th class="number">Error rate</th>
            {!brief && <th class="number wide">p50</th>}
            {!brief && <th class="number wide">p95</th>}
            {!brief && <th class="number wide">Starts left</th>}
            {!brief && <th class="number wide">Oldest due</th>}
            {!brief && <th class="wide">Version</th>}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <Row key={row.type} row={row} versions={versionsOf(row, plugins)} brief={brief} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Row({ row, versions, brief }: { row: TypeRow; versions: Versions; brief: boolean }) {
  return (
    <tr data-row>
      <th scope="row">
        <a href={typeHref(row.type)}>{row.type}</a>
        {row.deployed && <small> deployed</small>}
        <small class="narrow">
          <TypeState row={row} versions={versions} />
        </small>
      </th>
      <td class="wide">
        <TypeState row={row} versions={versions} />
      </td>
      <td class="number wide">
        <Zero value={row.running} />
        {row.max_running !== null && <span class="muted"> / {row.max_running}</span>}
      </td>
      <td class="number">
        <Zero value={row.pending + row.failed} />
      </td>
      <td class="number">
        <Zero value={row.dead} tone="bad" />
      </td>
      <td class={`number ${errorSeverity(row) ?? 'muted'}`} title="Percentage of attempts that failed in the last hour">
        {row.error_rate === null ? <None /> : percent(row.error_rate)}
      </td>
      {!brief && (
        <>
          <td class="number wide">{row.durations ? duration(row.durations.p50_ms) : <None />}</td>
          <td class="number wide">{row.durations ? duration(row.durations.p95_ms) : <None />}</td>
          <td class="number wide">{row.rate === null ? <None /> : `${count(row.starts_left ?? 0)} of ${row.rate}`}</td>
          <td class="number wide">{row.oldest_due ? <Age since={row.oldest_due} /> : <None />}</td>
          <td class="wide">
            <CurrentVersion row={row} versions={versions} />
          </td>
        </>
      )}
    </tr>
  );
}

/** The versions that are serving, or the one that an idle type will load. */
function CurrentVersion({ row, versions: { serving, isIdle } }: { row: TypeRow; versions: Versions }) {
  const digests = isIdle && row.digest ? [row.digest] : serving;
  if (digests.length === 0) return <None />;
  return <code>{digests.map(shortDigest).join(', ')}</code>;
}

export function TypeState({ row, versions }: { row: TypeRow; versions: Versions }) {
  if (row.pause) return <State icon="paused" tone="warn" text="paused" />;
  if (row.unserved) return <State icon="dead" tone="bad" text="not served" />;
  if (row.external) return <State icon="info" tone="quiet" text="external" />;
  if (versions.isIdle) return <State icon="pending" tone="quiet" text="idle" />;
  if (versions.serving.length === 0) return <State icon="warning" tone="warn" text="not served" />;
  return <State icon="completed" tone="quiet" text="serving" />;
}

/** Types that aren't running come first, then those with the most failures. */
function trouble(row: TypeRow): number {
  return (row.unserved ? 100 : 0) + (row.paused_at ? 10 : 0) + 5 * (row.error_rate ?? 0) + (row.dead > 0 ? 1 : 0);
}

/** Whether a deployed type has had no work in the last hour. There may be thousands of these, so they come last. */
function isUnused({ deployed, pending, running, failed, error_rate }: TypeRow): boolean {
  return deployed && pending + running + failed === 0 && error_rate === null;
}

/** A number that is muted when it is zero. */
function Zero({ value, tone = '' }: { value: number; tone?: string }) {
  return <span class={value === 0 ? 'muted' : tone}>{count(value)}</span>;
}
