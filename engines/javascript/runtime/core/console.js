// `console`, which writes to the log of the attempt.

import { write } from 'jobq:handler/log@0.1.1'
import { logger } from '../attempt/context.js'
import { now } from './clock.js'

const { debug, info, warn, error } = logger(write)
const counts = new Map()
const startTimes = new Map()

function timeLog(label = 'default', ...values) {
  if (!startTimes.has(label)) return warn(`No such label '${label}'`)
  info(`${label}: ${(now() - startTimes.get(label)).toFixed(3)}ms`, ...values)
}

function group(...label) {
  if (label.length > 0) info(...label)
}

export const console = {
  debug,
  info,
  warn,
  error,
  log: info,
  dir: (value) => info(value),
  table: (rows) => info(rows),
  trace: debug,
  assert: (condition, ...values) => void (condition || error('Assertion failed', ...values)),
  // Log lines are stored separately, so groups don't indent them.
  group,
  groupCollapsed: group,
  groupEnd() {},
  count: (label = 'default') => info(`${label}: ${counts.set(label, (counts.get(label) ?? 0) + 1).get(label)}`),
  countReset: (label = 'default') => void counts.delete(label),
  time: (label = 'default') => void startTimes.set(label, now()),
  timeLog,
  timeEnd(label = 'default') {
    timeLog(label)
    startTimes.delete(label)
  },
}
