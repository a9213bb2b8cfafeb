// The event loop as a workflow sees it. sdk/js/src/workflow/loop.js describes the interface.

import { afterMicrotasks, hasUnfinishedWork } from '../core/event-loop.js'
import { watchers } from '../core/io.js'
import { watchJobs } from '../core/microtasks.js'
import { ownerOf, runAs } from '../core/owner.js'
import { currentSites, formatFrames } from '../core/stack.js'
import { timers } from '../core/timers.js'

const awaitsAnswer = (watcher) => watcher.hasRef() && watcher.isHandlerWaiting()

export const loop = {
  runHandler: (callback) => runAs('handler', callback),
  runStep: (callback) => runAs('step', callback),
  runAside: (callback) => runAs(undefined, callback),
  afterMicrotasks,
  currentFrames: () => formatFrames(currentSites()),

  onResume(callback) {
    watchJobs((context) => {
      if (ownerOf(context) === 'handler') callback(false)
    })
  },

  findTimer() {
    const timer = timers.find((each) => each.sites !== undefined && each.hasRef())
    return timer && formatFrames(timer.sites)
  },

  isBusy: () => hasUnfinishedWork() || watchers.values().some(awaitsAnswer),

  /** The host discards the instance instead. */
  unwind() {},
}
