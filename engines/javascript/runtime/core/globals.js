// Installs the globals that QuickJS lacks. Polyfills detect each other through globals, so the order of imports
// matters.

import './eager-builtins.js'
import './native-promises.js'
import './async-functions.js'
import { defineGlobals } from './base-globals.js'
import '#intl'
import { URL, URLSearchParams } from 'whatwg-url-minimum'
import { prepareStackTrace } from '../attempt/source-map.js'
import { Buffer } from '../node/buffer.js'
import { Blob, File, FormData } from '../web/blob.js'
import { crypto } from '../web/crypto.js'
import { fetch } from '../web/fetch/fetch.js'
import { Headers } from '../web/fetch/headers.js'
import { Request } from '../web/fetch/request.js'
import { Response } from '../web/fetch/response.js'
import { CryptoKey } from '../web/subtle-crypto.js'
import { random } from './random.js'
import { guardLocalTime } from './time-zone.js'

defineGlobals({
  Blob,
  Buffer,
  crypto,
  CryptoKey,
  fetch,
  File,
  FormData,
  Headers,
  navigator: { userAgent: 'jobq' },
  Request,
  Response,
  URL,
  URLSearchParams,
})
guardLocalTime()
Math.random = random
Error.prepareStackTrace = prepareStackTrace
// Twice Node's limit, because the frames that are left out count too.
Error.stackTraceLimit = 20
