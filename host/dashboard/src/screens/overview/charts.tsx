/** Throughput, queue depth and times over 15 minutes to 7 days, with deployments marked. */

import type { History } from '../../api/schema';
import { duration, localTime, shortCount, shortDigest } from '../../format';
import { typeHref } from '../../links';
import { useResource } from '../../resource';
import { go, place } from '../../router';
import { Chart } from '../../ui/chart';
import { Loaded } from '../../ui/loaded';

type Range = '15m' | '1h' | '24h' | '7d';

const RANGES: Record<Range, string> = { '15m': '15 min', '1h': 'hour', '24h': '24 hours', '7d': '7 days' };

/** The steps that have a name. */
const STEPS: Record<number, string> = { 60_000: 'minute', 3_600_000: 'hour' };

/** How many deployments are named below the charts. */
const LISTED_DEPLOYMENTS = 6;
/** How many are marked in the charts, which more would cover up. */
const MARKED_DEPLOYMENTS = 30;

/** `type` limits the charts to one job type. */
export function Charts({ type }: { type?: string }) {
  const asked = place.value.query.get('range') ?? '';
  const range = Object.hasOwn(RANGES, asked) ? (asked as Range) : '1h';
  const path = `v1/history?range=${range}${type ? `&type=${encodeURIComponent(type)}` : ''}`;
  const history = useResource<History>(path, 5_000);
  return (
    <section>
      <header class="bar">
        <h2>Last {RANGES[range]}</h2>
        <div class="segments" role="group" aria-label="Time range">
          {(Object.keys(RANGES) as Range[]).map((name) => (
            <button key={name} type="button" aria-pressed={name === range} onClick={() => choose(name)}>
              {name}
            </button>
          ))}
        </div>
      </header>
      <Loaded from={history}>
        {(data) => (
          <>
            <Drawn history={data} />
            <Deployments history={data} />
          </>
        )}
      </Loaded>
    </section>
  );
}

function choose(range: Range): void {
  const query = new URLSearchParams(place.value.query);
  query.set('range', range);
  go(`#${place.value.path}?${query}`, { replace: true });
}

function Drawn({ history }: { history: History }) {
  const { buckets, step_ms, deployments } = history;
  const axis = {
    times: buckets.map((bucket) => Date.parse(bucket.time) / 1_000),
    step_s: step_ms / 1_000,
    markers: deployments.slice(-MARKED_DEPLOYMENTS).map(({ time }) => Date.parse(time) / 1_000),
  };
  return (
    <div class="charts">
      <Chart
        title={`Attempts per ${STEPS[step_ms] ?? duration(step_ms)}`}
        axis={axis}
        format={shortCount}
        empty="No jobs finished in this period"
        series={[
          {
            label: 'completed',
            tone: 'ok',
            bars: true,
            values: buckets.map((bucket) => bucket.completed),
            drawn: buckets.map((bucket) => bucket.completed + bucket.failed),
          },
          { label: 'failed', tone: 'bad', bars: true, values: buckets.map((bucket) => bucket.failed) },
        ]}
      />
      <Chart
        title="Queue depth"
        axis={axis}
        format={shortCount}
        empty="No backlog in this period"
        series={[{ label: 'due jobs', tone: 'run', values: buckets.map((bucket) => bucket.depth) }]}
      />
      <Chart
        title="Wait time"
        axis={axis}
        format={duration}
        empty="No jobs started in this period"
        series={[
          { label: 'p50', tone: 'run', values: buckets.map((bucket) => bucket.wait_p50_ms) },
          { label: 'p95', tone: 'strong', values: buckets.map((bucket) => bucket.wait_p95_ms) },
        ]}
      />
      <Chart
        title="Oldest due job"
        axis={axis}
        format={duration}
        empty="No long waits in this period"
        series={[{ label: 'waited', tone: 'strong', values: buckets.map((bucket) => bucket.oldest_due_ms ?? 0) }]}
      />
      <Chart
        title="Run time"
        axis={axis}
        format={duration}
        empty="No jobs finished in this period"
        series={[
          { label: 'p50', tone: 'run', values: buckets.map((bucket) => bucket.run_p50_ms) },
          { label: 'p95', tone: 'strong', values: buckets.map((bucket) => bucket.run_p95_ms) },
        ]}
      />
    </div>
  );
}

/** The legend for the markers in the charts. */
function Deployments({ history: { deployments } }: { history: History }) {
  if (deployments.length === 0) return null;
  return (
    <ul class="deployments" aria-label="Deployments">
      {deployments.slice(-LISTED_DEPLOYMENTS).reverse().map(({ time, type, digest }) => (
        <li key={`${time} ${type}`}>
          <time title={localTime(time)}>{localTime(time).slice(5, 16)}</time> <a href={typeHref(type)}>{type}</a>{' '}
          deployed <code>{shortDigest(digest)}</code>
        </li>
      ))}
      {deployments.length > LISTED_DEPLOYMENTS && <li>and earlier ones</li>}
    </ul>
  );
}
