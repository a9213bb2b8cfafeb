/** A job's timeline, oldest first: its attempts, steps and waits as bars on one axis, and manual changes. */

import { jobPath } from '../../../api/client';
import type { JobDetails, StepValues } from '../../../api/schema';
import { now, tickingNow } from '../../../clock';
import { capitalize, duration } from '../../../format';
import { useResource } from '../../../resource';
import { type Axis, ticksOf } from '../../../timeline/axis';
import { type Row, timelineOf } from '../../../timeline/rows';
import { UNKNOWN } from '../../../ui/status';
import { When } from '../../../ui/time';
import { AttemptLine } from './attempt';
import { Line, SCHEDULED, share } from './line';
import { StepLine } from './step';

export function Timeline({ job }: { job: JobDetails }) {
  const isGrowing = job.status === 'running' || job.steps.some((step) => step.state === 'waiting');
  const { rows, axis } = timelineOf(job, isGrowing ? tickingNow() : now());
  const stored = useResource<StepValues>(job.steps.length > 0 ? `${jobPath(job.id)}/steps` : null, 2_000);
  const values = new Map(stored.data.value?.steps.map((value) => [value.name, value]));
  const line = (row: Row) => {
    switch (row.kind) {
      case 'attempt':
        return <AttemptLine key={`attempt ${row.runs[0]?.lease}`} job={job} row={row} axis={axis} />;
      case 'step':
        return <StepLine key={`step ${row.step.name}`} job={job} row={row} axis={axis} stored={values.get(row.step.name)} />;
      case 'change':
        return (
          <Line look={UNKNOWN} title={capitalize(`${row.change.action} by ${row.change.who}`)} at={row.change.time}>
            {row.change.detail && <p class="muted">{row.change.detail}</p>}
          </Line>
        );
    }
  };
  return (
    <section class="timeline" style={{ '--compressed': maskOf(axis) }}>
      <header class="bar">
        <h2>Timeline</h2>
        {axis.some((segment) => segment.isCompressed) && <small class="hatched">Long waits are compressed</small>}
      </header>
      <Ruler axis={axis} />
      <ol>
        <Line look={UNKNOWN} title="Created" at={job.created_at} />
        {rows.map(line)}
        {(job.waiting === 'due' || job.waiting === 'scheduled') && (
          <Line look={SCHEDULED} title={job.status === 'failed' ? 'Next attempt' : 'Due'} at={job.scheduled_at}>
            <p class="muted">
              <When at={job.scheduled_at} />
            </p>
          </Line>
        )}
      </ol>
    </section>
  );
}

/** Returns a CSS mask that is opaque where the axis is compressed. Every track uses it, so the gaps need no elements. */
function maskOf(axis: Axis): string {
  const gaps = axis.filter((segment) => segment.isCompressed);
  const stops = gaps.map(({ left, width }) => `transparent 0 ${share(left)}, black 0 ${share(left + width)}`);
  return `linear-gradient(to right, ${[...stops, 'transparent 0 100%'].join(', ')})`;
}

function Ruler({ axis }: { axis: Axis }) {
  const ticks = ticksOf(axis);
  if (ticks.length === 0) return null;
  return (
    <div class="ruler" aria-hidden="true">
      <div>
        {ticks.map(({ position, offset_ms }) => (
          <span style={{ left: share(position) }}>{offset_ms === 0 ? '0' : duration(offset_ms)}</span>
        ))}
      </div>
    </div>
  );
}
