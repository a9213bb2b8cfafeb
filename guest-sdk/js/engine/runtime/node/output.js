// What a script writes to its log, stdout and stderr.

import { attempt } from '#native'
import { hasHost } from '../core/effects.js'

/** Adds a line to the log, at the level `debug`, `info`, `warn` or `error`. */
export function writeLog(level, text) {
  if (hasHost('writes to the log')) attempt.write(level, text)
}

/** Writes bytes to the file descriptor 1 or 2. */
export function writeOutput(fd, bytes) {
  if (hasHost('writes to the log')) attempt.writeOutput(fd, bytes)
}
