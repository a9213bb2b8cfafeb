/** The state of the queue, of which every screen shows a part. */

import type { Status } from './api/schema';
import { sharedResource } from './resource';

export const status = sharedResource<Status>();
