// Keeps a job from being suspended during an HTTP request that its handler has sent outside steps.
//
// A worker notices other I/O when that I/O resumes the handler, even after a suspension. A request usually has
// `ctx.signal`, so the suspension would cancel it, and the job would sleep without an error.

import { subscribe } from 'node:diagnostics_channel'

import { NodeLoop } from '../workflow/node-loop.js'

/** @type {WeakMap<object, NodeLoop>} */
const senders = new WeakMap()

let isWatching = false

/** Subscribes to the channels of Node's `fetch` and `http`, once. */
export function watchRequests() {
  if (isWatching) return
  isWatching = true
  subscribe('undici:request:create', onRequest)
  subscribe('undici:request:headers', onResponse)
  subscribe('undici:request:error', onResponse)
  subscribe('http.client.request.start', onRequest)
  subscribe('http.client.response.finish', onResponse)
}

/** @param {any} message */
function onRequest({ request }) {
  const loop = NodeLoop.ofRunningHandler()
  if (loop === undefined) return
  loop.requests.add(request)
  senders.set(request, loop)
  request.once?.('close', () => onResponse({ request }))
}

/** @param {any} message */
function onResponse({ request }) {
  const loop = senders.get(request)
  if (loop?.requests.delete(request)) loop.onResponse()
}
