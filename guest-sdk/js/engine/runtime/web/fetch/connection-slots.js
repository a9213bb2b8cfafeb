// Queues requests, because the host limits how many may be open at once.

/** The host's limit. A request is open until its response has been read or dropped. */
const MAX_OPEN = 64

const open = new Set()
const queued = new Set()

/** Whether requests are waiting for a slot. */
export const isCongested = () => queued.size > 0

/** Calls `exchange.start()` as soon as a slot is free. */
export function acquireSlot(exchange) {
  if (open.size < MAX_OPEN) {
    open.add(exchange)
    return exchange.start()
  }
  queued.add(exchange)
  // Responses that nobody is reading would otherwise hold their slots forever.
  if (queued.size === 1) for (const other of [...open]) other.onCongestion()
}

/** Frees the slot of an exchange, or removes it from the queue. */
export function releaseSlot(exchange) {
  queued.delete(exchange)
  if (open.delete(exchange)) queueMicrotask(startQueued)
}

function startQueued() {
  for (const exchange of queued) {
    if (open.size === MAX_OPEN) return
    queued.delete(exchange)
    open.add(exchange)
    exchange.start()
  }
}
