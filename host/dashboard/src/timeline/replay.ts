/**
 * Finds the log lines that a handler repeats when it replays its steps.
 *
 * A line is a repeat only if its run hadn't yet done anything new, and an earlier run wrote the same text at least as often. Either
 * condition alone would hide new lines, such as those of a loop that logs the same text before each sleep.
 */

import type { LogLine, Step } from '../api/schema';

/** Consecutive lines that are all new or all repeats. */
export interface Passage {
  /** The position of its first line in the log. */
  index: number;
  isReplay: boolean;
  lines: LogLine[];
}

export function passagesOf(lines: LogLine[], steps: Step[]): Passage[] {
  const passages: Passage[] = [];
  /** For each text, the most times that any run has written it. */
  const most = new Map<string, number>();
  let counts = new Map<string, number>();
  let replayEnd = -Infinity;
  for (const [index, line] of lines.entries()) {
    if (line.lease !== lines[index - 1]?.lease) {
      counts = new Map();
      replayEnd = endOfReplay(line.lease, steps);
    }
    const text = `${line.source} ${line.level} ${line.message}`;
    const count = (counts.get(text) ?? 0) + 1;
    const isKnown = count <= (most.get(text) ?? 0);
    counts.set(text, count);
    if (!isKnown) most.set(text, count);

    const isReplay = isKnown && Date.parse(line.time) <= replayEnd;
    const last = passages.at(-1);
    if (last?.isReplay === isReplay) last.lines.push(line);
    else passages.push({ index, isReplay, lines: [line] });
  }
  return passages;
}

/** Returns the last millisecond before a run finished a wait or began a step, or `-Infinity` if it isn't known to have replayed. */
function endOfReplay(lease: number, steps: Step[]): number {
  let firstWait = Infinity;
  let firstStep = Infinity;
  for (const step of steps.filter((step) => step.lease === lease)) {
    if (step.waits_for === null) firstStep = Math.min(firstStep, Date.parse(step.begun_at));
    else if (step.finished_at) firstWait = Math.min(firstWait, Date.parse(step.finished_at));
  }
  const first = Math.min(firstWait, firstStep);
  if (first === Infinity || !steps.some((step) => Date.parse(step.begun_at) < first)) return -Infinity;
  // A line from the millisecond in which a step began may have been written inside the step.
  return firstWait <= firstStep ? firstWait : firstStep - 1;
}

/** Returns the passages from the line at `index` on. */
export function passagesFrom(passages: Passage[], index: number): Passage[] {
  const remaining = passages.filter((passage) => passage.index + passage.lines.length > index);
  return remaining.map((passage) => {
    if (passage.index >= index) return passage;
    return { ...passage, index, lines: passage.lines.slice(index - passage.index) };
  });
}
