// Connects the handler to the host. The only file that needs WebAssembly besides globals.js, and the entry point of the bundle.

import { startAttempt } from './globals.js'
import * as context from 'jobq:handler/context@0.1.1'
import { send } from 'jobq:handler/http@0.1.1'
import { write } from 'jobq:handler/log@0.1.1'
import { enqueueIn } from 'jobq:handler/queue@0.1.1'
import { begin, finish, forget } from 'jobq:handler/steps@0.1.1'
import { getEnvironment } from 'wasi:cli/environment@0.2.12'
import { getDirectories } from 'wasi:filesystem/preopens@0.2.12'
import { handle } from '#handler'
import { run } from './answers.js'
import { createContext, startContext } from './context.js'

const ctx = createContext({ ...context, send, write, enqueueIn, begin, finish, forget, getEnvironment, getDirectories })

export const handler = {
  handle(job) {
    startAttempt()
    return run(handle, job.payload, startContext(ctx, job))
  },
}
