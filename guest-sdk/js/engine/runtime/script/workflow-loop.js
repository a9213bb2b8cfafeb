// The event loop as a workflow sees it. guest-sdk/js/sdk/src/workflow/loop.js describes the interface.

import { currentContext, runInContext } from '../core/async-context.js'
import { afterMicrotasks, hasOwnUnfinishedWork } from '../core/event-loop.js'
import { GracePeriod } from '../core/grace-period.js'
import { watchers } from '../core/io.js'
import { watchJobs } from '../core/microtasks.js'
import { ownerOf, runAs, withoutOwner } from '../core/owner.js'
import { currentSites, formatFrames } from '../core/stack.js'
import { timers } from '../core/timers.js'

const awaitsAnswer = (watcher) => watcher.hasRef() && watcher.isHandlerWaiting()

/** Delays a suspension for the work that steps have left. */
let grace

export const loop = {
  runHandler(callback) {
    grace = undefined
    return runAs('handler', callback)
  },
  runStep(callback) {
    grace = undefined
    return runAs('step', callback)
  },
  runAside: (callback) => runInContext(withoutOwner(currentContext()), callback),
  afterMicrotasks,
  currentFrames: () => formatFrames(currentSites()),

  onResume(callback) {
    watchJobs((context) => {
      if (ownerOf(context) === 'handler') callback(false)
    })
  },

  findTimer() {
    const timer = timers.find((each) => ownerOf(each.context) === 'handler' && each.hasRef())
    return timer && formatFrames(timer.sites)
  },

  isBusy() {
    grace ??= new GracePeriod()
    return hasOwnUnfinishedWork() || watchers.values().some(awaitsAnswer) || grace.hasWork()
  },

  /** The host discards the instance instead. */
  unwind() {},
}
