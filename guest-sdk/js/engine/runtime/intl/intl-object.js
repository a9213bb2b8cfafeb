// The `Intl` object, which QuickJS lacks and the polyfills add to.

import { defineGlobals } from '../core/define-globals.js'

defineGlobals({ Intl: {} })
