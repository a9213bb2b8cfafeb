/** Who is signed in, and what their token allows. */

import { ApiError, get, switchToken } from './api/client';
import type { Session } from './api/schema';
import { synchronize } from './clock';
import { follow, sharedResource } from './resource';

export type Role = 'read' | 'enqueue' | 'operate' | 'signal' | 'deploy';

export const session = sharedResource<Session>();

/** Polls the session, because roles can change and the clock drifts while the computer sleeps. */
export function startSession(): void {
  session.data.subscribe((data) => data && synchronize(data.now));
  follow(session, 'v1/session', 10_000);
}

export function can(role: Role): boolean {
  return session.data.value?.roles.includes(role) ?? false;
}

/** Why the dashboard can't work with a valid token, or `null` if it can. */
export function unsuitable({ token, roles, types }: Session): ApiError | null {
  if (!roles.includes('read')) return ApiError.invalid(`the token \`${token}\` doesn't have the \`read\` role`, 'use one that has it');
  if (types === null) return null;
  return ApiError.invalid(`the token \`${token}\` is limited to specific job types`, 'the dashboard needs a token without `types`');
}

/** Checks the token and starts using it. Throws an `ApiError` that says why it was rejected. */
export async function signIn(token: string): Promise<void> {
  const unknown = ApiError.invalid("the daemon doesn't recognise this token", 'check that you copied all of it');
  // Other characters can't be sent in a header.
  if (!/^[ -~]+$/.test(token)) throw unknown;
  const found = await get<Session>('v1/session', { headers: { Authorization: `Bearer ${token}` } }).catch((error: unknown) => {
    throw error instanceof ApiError && error.status === 401 ? unknown : error;
  });
  const problem = unsuitable(found);
  if (problem) throw problem;
  switchToken(token);
}
