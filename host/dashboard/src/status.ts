/** The queue status, shared by all screens. */

import type { Status } from './api/schema';
import { sharedResource } from './resource';

export const status = sharedResource<Status>();
