/** The handler's logs and output, updated live while it runs. */

import { useSignal } from '@preact/signals';
import { memo } from 'preact/compat';
import { useEffect, useMemo, useRef } from 'preact/hooks';

import type { ApiError } from '../../api/client';
import type { LogLine, Logs as LogPage, Step } from '../../api/schema';
import { clock, count, localTime, plural } from '../../format';
import { STALE_MS, repeat } from '../../repeat';
import { type Resource, tryGet } from '../../resource';
import { type Passage, passagesFrom, passagesOf } from '../../timeline/replay';
import { Loaded } from '../../ui/loaded';

/** The number of lines rendered initially. More are kept, and shown on demand. */
const SHOWN = 500;
/** How close to the bottom the log must be scrolled to follow new lines. */
const NEAR_PX = 40;

const POLL_MS = 1_000;

/** Polls for new lines: a stream per job would use up the browser's connections. A new attempt needs a new component. */
export function Logs({ path, steps, isRunning }: { path: string; steps: Step[]; isRunning: boolean }) {
  const log: Resource<LogLine[]> = { data: useSignal<LogLine[] | undefined>(undefined), error: useSignal<ApiError | undefined>(undefined) };
  useEffect(() => {
    const load = async (signal: AbortSignal) => {
      for (;;) {
        const known = log.data.value ?? [];
        const page = await tryGet<LogPage>(`${path}?after=${known.length}`, log.error, signal);
        if (page) log.data.value = page.lines.length > 0 ? [...known, ...page.lines] : known;
        if (!page?.lines.length) return isRunning ? POLL_MS : STALE_MS;
      }
    };
    return repeat(load, POLL_MS);
  }, []);
  const total = log.data.value?.length ?? 0;
  return (
    <section class="logs">
      <header class="bar">
        <h2>Logs</h2>
        {isRunning && <small class="run">live</small>}
        {total > 0 && <small>{plural(total, 'line')}</small>}
      </header>
      <Loaded from={log}>{(lines) => (lines.length > 0 ? <Lines lines={lines} steps={steps} /> : <p class="nothing">No logs</p>)}</Loaded>
    </section>
  );
}

function Lines({ lines, steps }: { lines: LogLine[]; steps: Step[] }) {
  const passages = useMemo(() => passagesOf(lines, steps), [lines, steps]);
  const shown = useSignal(SHOWN);
  const box = useRef<HTMLDivElement>(null);
  const follows = useRef(true);
  useEffect(() => {
    if (box.current && follows.current) box.current.scrollTop = box.current.scrollHeight;
  }, [lines]);
  const onScroll = () => {
    if (box.current) follows.current = box.current.scrollHeight - box.current.scrollTop - box.current.clientHeight < NEAR_PX;
  };
  const hidden = Math.max(0, lines.length - shown.value);
  return (
    <div ref={box} class="lines" role="log" aria-label="Logs" tabIndex={0} onScroll={onScroll}>
      {hidden > 0 && (
        <button type="button" class="link" onClick={() => { shown.value += 2_000; }}>
          Show earlier lines ({count(hidden)})
        </button>
      )}
      {passagesFrom(passages, hidden).flatMap((passage) => (passage.isReplay ? <Replay key={`replay ${passage.index}`} passage={passage} /> : linesOf(passage)))}
    </div>
  );
}

function Replay({ passage }: { passage: Passage }) {
  return (
    <details>
      <summary>{plural(passage.lines.length, 'line')} repeated by a replay</summary>
      {linesOf(passage)}
    </details>
  );
}

function linesOf({ index, lines }: Passage) {
  return lines.map((line, offset) => <Line key={index + offset} line={line} />);
}

const Line = memo(function Line({ line }: { line: LogLine }) {
  const level = line.level ?? line.source;
  return (
    <p class={level}>
      <time title={localTime(line.time)}>{clock(line.time)}</time>
      <span title={`Attempt ${line.attempt}`}>{line.attempt}</span>
      <b>{level}</b>
      <span>{line.message}</span>
    </p>
  );
});
