// The modules that `import … from 'node:…'` resolves to.

import * as buffer from 'buffer/index.js'
import events from 'events/events.js'
import * as webStreams from 'web-streams-polyfill'
import { clearImmediate, clearTimeout, setImmediate, setInterval, setTimeout } from '../runtime/timers.js'
import * as asyncHooks from './async-hooks.js'
import { unavailable } from './availability.js'
import * as crypto from './crypto.js'
import { process } from './process.js'
import * as timerPromises from './timer-promises.js'
import * as util from './util.js'

/** Libraries test for the members of these modules and have fallbacks, which a placeholder would disable. */
const FEATURE_TESTED = ['buffer', 'events', 'process']

const MODULES = {
  async_hooks: { ...asyncHooks },
  buffer: { ...buffer, atob, btoa, Blob, File },
  crypto: { ...crypto },
  events,
  process,
  'stream/web': { ...webStreams, TextDecoderStream, TextEncoderStream },
  timers: { clearImmediate, clearInterval: clearTimeout, clearTimeout, setImmediate, setInterval, setTimeout },
  'timers/promises': { ...timerPromises },
  url: { URL, URLSearchParams },
  util: { ...util },
}

/** Returns a module. Those of Node's `members` that it lacks can be imported, but throw when they are used. */
export function builtin(name, members) {
  const module = (MODULES[name] ??= {})
  if (FEATURE_TESTED.includes(name)) return module
  for (const member of members) {
    if (!(member in module)) module[member] = placeholder(`${name}.${member}`)
  }
  return module
}

function placeholder(name) {
  function refuse() {
    throw new Error(unavailable(name))
  }
  // A class can extend it and `promisify` can wrap it, as libraries do when they load. Its members are placeholders
  // too.
  return new Proxy(refuse, {
    get(target, key) {
      if (key === Symbol.toPrimitive) return refuse
      return typeof key === 'symbol' || key === 'then' || key in target ? target[key] : placeholder(`${name}.${key}`)
    },
  })
}
