// Which of Node's modules a handler can import. Both the build and the runtime use this.

export const BUILTINS = [
  'async_hooks',
  'buffer',
  'crypto',
  'events',
  'path',
  'process',
  'stream',
  'stream/promises',
  'stream/web',
  'string_decoder',
  'timers',
  'timers/promises',
  'url',
  'util',
]

const REMEDIES = [
  [/^fs\b/, 'use ctx.readFile, ctx.writeFile and ctx.readDir'],
  [/^(https?|http2)\b/, 'use fetch'],
  [/^zlib\b/, 'use a pure JavaScript package such as fflate'],
]

/** The message for a module such as `fs`, or a member such as `crypto.sign`, that doesn't exist in a handler. */
export function unavailable(name) {
  const remedy = REMEDIES.find(([pattern]) => pattern.test(name))?.[1] ?? 'use a pure JavaScript package'
  return `node:${name} is not available in a handler: ${remedy}, or run this job in an external worker`
}
