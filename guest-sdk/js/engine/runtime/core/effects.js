// Guards everything whose result belongs to one attempt. src/script/phase.rs explains why.

import { interpreter } from '#native'

const { isAttempt, recordEffect, stopLoading } = interpreter

/**
 * Returns whether there is a host to call. If not, the script is being loaded: this records the effect, such as
 * 'writes to the log', and the caller continues with a made-up result so that later errors are still found.
 */
export function hasHost(effect) {
  if (isAttempt()) return true
  recordEffect(effect)
  return false
}

/** Like `hasHost`, for a result that can't be made up. While the script is being loaded, this ends its evaluation. */
export function requireHost(effect) {
  if (hasHost(effect)) return
  stopLoading()
  throw new Error(`top-level code ${effect}, which it can only do in an attempt`)
}
