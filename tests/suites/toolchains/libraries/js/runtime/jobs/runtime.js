// The runtime itself: the event loop, steps, globals and Node's modules.

import * as eventLoop from '../event-loop.js'
import * as globals from '../globals.js'
import * as steps from '../steps.js'

const checks = { ...eventLoop, ...globals, ...steps }

export const handle = (job, ctx) => checks[job.check](job, ctx)
