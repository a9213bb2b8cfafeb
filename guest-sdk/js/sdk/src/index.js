// The package's main module. api.ts adds its types.

export { Client } from './client/client.js'
export * from './errors.js'
export * from './handler/index.js'
export { Worker } from './worker/worker.js'
