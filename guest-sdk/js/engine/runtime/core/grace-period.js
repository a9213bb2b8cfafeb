// How long an attempt that could end waits for its timers and connections, with which libraries send their batches.
//
// Such a timer looks like that of a lost `Promise.race` or of an idle pool, so only those that are due soon count.

import { attempt } from '#native'
import { now } from './clock.js'
import { events, watchers } from './io.js'
import { isLeftOver } from './owner.js'
import { timers } from './timers.js'

const MAX_MS = 2000

export class GracePeriod {
  /**
   * When it ends on the monotonic clock; undefined until there is something to wait for.
   * @type {number | undefined}
   */
  end
  #earlierEvents = events.count

  /** Whether a timer is due within this period, or a write made during it still awaits a reply. */
  hasWork() {
    const timer = timers.find((each) => each.hasRef() && !each.repeats && !isLeftOver(each.context))
    const isTalking = watchers.size > 0 && watchers.values().some((each) => each.awaitsReplySince(this.#earlierEvents))
    if (timer === undefined && !isTalking) return false
    this.end ??= now() + Math.min(MAX_MS, attempt.remainingMs() / 2)
    return timer?.due <= this.end || (isTalking && now() < this.end)
  }
}
