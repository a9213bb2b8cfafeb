// These aren't JSDoc, because its generated declarations would replace the default `JobType` with `string`.

import type { JobType, PayloadOf, Stored } from '../handler/types.js'
import type { JobOptions } from '../values/new-job.js'

/** A job for `enqueueMany`. Later jobs can name its `ref` in `after` and `afterSettled`. */
export type NewJob<Type extends JobType = JobType> = Type extends unknown
  ? JobOptions & { ref?: string; type: Type } & PayloadMember<PayloadOf<Type>>
  : never

type PayloadMember<Payload> = {} extends Payload ? { payload?: Payload } : { payload: Payload }

/** A job that a `RecordingClient` has recorded. `payload` is what its handler would receive. */
export type RecordedJob<Type extends JobType = JobType> = Type extends unknown
  ? { id: string; type: Type; payload: Stored<PayloadOf<Type>>; options: JobOptions & { ref?: string } }
  : never
