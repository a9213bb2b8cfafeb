// The web APIs that others build on.

import { CustomEvent, Event, EventTarget } from 'node:events'
import { AbortController, AbortSignal } from '__wasm_rquickjs_builtin/abort_controller'
import * as streams from 'web-streams-polyfill'
import { defineGlobals } from '../core/define-globals.js'

defineGlobals({ ...streams, AbortController, AbortSignal, CustomEvent, Event, EventTarget })
