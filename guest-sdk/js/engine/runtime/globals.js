// Installs the globals that QuickJS lacks. Modules look for each other's globals as they load, so the order matters.

import './core/eager-builtins.js'
import './core/globals.js'
import './core/last-match.js'
import './web/base-globals.js'
import './intl/install.js'
import { Buffer } from 'node:buffer'
import console from 'node:console'
import { performance } from 'node:perf_hooks'
import { URL, URLSearchParams } from 'node:url'
import { MessageChannel, MessagePort } from 'node:worker_threads'
import * as encoding from '__wasm_rquickjs_builtin/encoding'
import structuredClone from '__wasm_rquickjs_builtin/structured_clone'
import { webcrypto } from '__wasm_rquickjs_builtin/web_crypto'
import { defineGlobals } from './core/define-globals.js'
import { prepareStackTrace } from './core/stack.js'
import { explainMissingGlobals } from './node/unavailable.js'
import { Blob, File, FormData } from './web/blob.js'
import { CompressionStream, DecompressionStream } from './web/compression.js'
import { fetch } from './web/fetch/fetch.js'
import { Headers } from './web/fetch/headers.js'
import { Request } from './web/fetch/request.js'
import { Response } from './web/fetch/response.js'

// Without these streams, the console writes to the log of the attempt, which has levels.
console._stdout = undefined
console._stderr = undefined

defineGlobals({
  Blob,
  Buffer,
  CompressionStream,
  console,
  crypto: webcrypto,
  DecompressionStream,
  fetch,
  File,
  FormData,
  Headers,
  MessageChannel,
  MessagePort,
  navigator: { userAgent: 'jobq' },
  performance,
  Request,
  Response,
  structuredClone,
  TextDecoder: encoding.TextDecoder,
  TextDecoderStream: encoding.TextDecoderStream,
  TextEncoder: encoding.TextEncoder,
  TextEncoderStream: encoding.TextEncoderStream,
  URL,
  URLSearchParams,
})

explainMissingGlobals()

Error.prepareStackTrace = prepareStackTrace
// Twice Node's limit, because the frames that are left out count too.
Error.stackTraceLimit = 20
