// The declarations of the package's main module.

export * from './index.js'
export type * from './handler/types.js'

export type { ClientOptions, Enqueued } from './client/client.js'
export type { DeployedType, DeployedVersion, Deployment, DeployResult } from './client/deploy/deployment.js'
export type { DeployOptions } from './client/deploy/over-http.js'
export type { Job } from './client/job.js'
export type { SentSignal } from './client/new-signal.js'
export type { Schedule, ScheduleOptions } from './client/schedules.js'
export type { Tenant, TenantOptions } from './client/tenants.js'
export type { NewJob } from './client/types.js'
export type { Usage } from './client/usage.js'
export type { Duration } from './values/duration.js'
export type { JobOptions } from './values/new-job.js'
export type { WorkerOptions } from './worker/worker.js'
