// Does what no handler should, and what the template's does not:
// {"do": "panic" | "throw" | "loop" | "hog" | "follow" | "random" | "fetch" | "steps", "type", "url"}.

import { fatal, retryAfter } from './jobq/index.js'

export function handle(payload, ctx) {
  switch (payload.do) {
    case 'panic':
      throw new Error('hostile to the end')
    case 'throw':
      throw 'a mere text'
    case 'loop':
      for (;;);
    case 'hog':
      for (const hoard = []; ; ) hoard.push(new Uint8Array(1 << 20).fill(1))
    case 'follow':
      return { id: ctx.enqueue({ jobType: payload.type, payload: { n: 21 } }) }
    case 'random':
      return { random: [Math.random(), crypto.randomUUID(), crypto.getRandomValues(new Uint32Array(1))[0]] }
    case 'fetch': {
      const response = ctx.http.post(payload.url, { json: { from: ctx.env.SENDER } }).orThrow()
      return { status: response.status, body: response.json(), type: response.headers.get('content-type') }
    }
    case 'steps': {
      ctx.step('mail', () => ctx.enqueue({ jobType: payload.type, payload: { n: 1234 } }))
      const at = ctx.step('at', () => ctx.attempt)
      ctx.sleep('nap', '100ms')
      if (ctx.attempt === 1) throw retryAfter('once more', '0s')
      return { at, key: ctx.stepKey('at') }
    }
  }
  throw fatal('no such deed')
}
