// Runs the garbage collector, which shows whether a handler has kept a promise or thrown it away.
//
// The Node client links to this file, so it also runs in workers.

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** @type {(() => void) | undefined} */
let collect

export function collectGarbage() {
  if (collect === undefined) {
    setFlagsFromString('--expose-gc')
    collect = /** @type {() => void} */ (runInNewContext('gc'))
  }
  collect()
}
