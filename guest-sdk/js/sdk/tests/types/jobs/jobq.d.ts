import 'jobq-sdk'

declare module 'jobq-sdk' {
  interface Handlers {
    cleanup: typeof import('./cleanup.js').handle
    component: (payload: any, ctx: any) => any
    crawl: typeof import('./crawl.js').handle
    invoice: typeof import('./invoice.js').handle
    monthly: typeof import('./monthly.js').handle
    ping: typeof import('./ping.js').handle
    pong: typeof import('./pong.js').handle
    [type: `acme.${string}`]: (payload: any, ctx: any) => any
  }
}
