// What must happen before the host discards the instance of a job that has to wait.

import { workflow } from '#native'
import { snooze } from '#sdk/handler/answers.js'
import { hasOwnUnfinishedWork, whenDone } from '../core/event-loop.js'
import { isCompressingIntoFile } from '../node/compressors.js'
import { emitBeforeExit, emitExit, hasExitHooks } from './exit-hooks.js'

const UNFINISHED_STREAM =
  'the job would be suspended while a `zlib` stream is writing to a file, which would then be corrupt; open and end ' +
  'the stream inside one step'

/**
 * The `first` of the SDK's `Host`.
 * @param {object[]} waits
 * @param {boolean} suspends
 */
export async function first(waits, suspends) {
  if (!suspends || !(hasExitHooks() || isCompressingIntoFile())) return workflow.first(waits, suspends)
  const polled = workflow.first(waits, false)
  if (polled.index !== undefined) return polled

  if (hasExitHooks()) {
    emitBeforeExit()
    await whenDone(hasOwnUnfinishedWork)
    emitExit()
  }
  if (isCompressingIntoFile()) workflow.abort(UNFINISHED_STREAM)
  workflow.first(waits, true)
  // A wait has ended meanwhile. Its outcome is stored, but the handler can't go on after its exit hooks.
  throw snooze(0)
}
