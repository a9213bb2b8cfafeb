// Stand-ins for the parts of Node that the engine lacks. They can be imported, and throw when they are used.

import { interpreter } from '#native'
import NODE_GLOBALS from '#node-globals'

const REMEDIES = [
  [/^(child_process|cluster|worker_threads)\b/, 'it has no processes or threads'],
  [/^http2\b/, 'use fetch'],
  [/^readline\b/, "split the text at '\\n' instead"],
  [/\.matchesGlob$/, 'use a package such as minimatch'],
  [/\.(createServer|Server)$/, "it can't accept connections"],
]

/** The message for a module such as `vm`, or a member such as `net.createServer`. */
export function unavailable(name) {
  const remedy = REMEDIES.find(([pattern]) => pattern.test(name))?.[1] ?? 'use a pure JavaScript package'
  return `node:${name} is not available in the sandbox: ${remedy}`
}

export function placeholder(name) {
  function refuse() {
    throw Object.assign(new Error(unavailable(name)), { code: 'ERR_FEATURE_UNAVAILABLE_ON_PLATFORM' })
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

/** A global can't have a placeholder, because libraries test for it to choose a fallback. */
export function explainMissingGlobals() {
  const note = ': this global of Node is not available in the sandbox; upgrade or replace the code that needs it'
  const missing = NODE_GLOBALS.filter((name) => !(name in globalThis))
  interpreter.setUndefinedNameNotes(Object.fromEntries(missing.map((name) => [name, note])))
}
