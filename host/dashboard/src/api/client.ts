/** Requests to the API of the daemon that serves this page. URLs are relative, so the page works at any sub-path. */

import { signal } from '@preact/signals';

import type { Problem } from './schema';

/** Several queues can share an origin behind a proxy, and each must get only its own token. */
const tokenKey = () => `jobq.token:${location.pathname}`;

/** The status codes that a reverse proxy returns when the daemon is down. */
const GATEWAY_ERRORS = [502, 503, 504];

/** Whether the daemon has responded with 401. */
export const isUnauthorized = signal(false);

type Reason = Pick<Problem, 'status' | 'code' | 'detail' | 'hint'>;

const UNREACHABLE: Reason = { status: 0, code: 'unreachable', detail: "the daemon isn't responding", hint: 'start it with `jobq run`' };

/** An error response, or no response at all (`status` 0). */
export class ApiError extends Error {
  readonly status: number;
  readonly code: string;
  readonly hint: string | null;

  constructor(problem: Reason) {
    super(problem.detail);
    this.status = problem.status;
    this.code = problem.code;
    this.hint = problem.hint;
  }

  /** Input that is rejected before it is sent. */
  static invalid(detail: string, hint: string | null = null): ApiError {
    return new ApiError({ status: 400, code: 'bad_request', detail, hint });
  }
}

export function hasToken(): boolean {
  return sessionStorage.getItem(tokenKey()) !== null;
}

/** Stores or forgets the token, and reloads the page so that nothing loaded with the previous one remains. */
export function switchToken(token: string | null): void {
  if (token === null) sessionStorage.removeItem(tokenKey());
  else sessionStorage.setItem(tokenKey(), token);
  location.reload();
}

type Method = 'GET' | 'POST' | 'PATCH' | 'DELETE';

/** Sends a request to `path`, such as `v1/jobs`. Throws an `ApiError` unless it succeeds. */
export async function send(method: Method, path: string, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  const token = sessionStorage.getItem(tokenKey());
  if (token !== null && !headers.has('Authorization')) headers.set('Authorization', `Bearer ${token}`);
  let response: Response;
  try {
    response = await fetch(path, { ...init, method, headers });
  } catch (error) {
    throw init.signal?.aborted ? error : new ApiError(UNREACHABLE);
  }
  if (response.ok) return response;
  if (response.status === 401) isUnauthorized.value = true;
  throw new ApiError(await problemOf(response));
}

async function problemOf(response: Response): Promise<Reason> {
  const { status, statusText } = response;
  const problem = (await response.json().catch(() => null)) as Reason | null;
  if (problem?.detail) return problem;
  if (GATEWAY_ERRORS.includes(status)) return UNREACHABLE;
  return { status, code: 'unknown', detail: `the server responded with ${status} ${statusText}`.trim(), hint: null };
}

async function bodyOf<T>(response: Response): Promise<T> {
  try {
    return (await response.json()) as T;
  } catch {
    throw new ApiError(UNREACHABLE);
  }
}

export async function get<T>(path: string, init: RequestInit = {}): Promise<T> {
  return bodyOf(await send('GET', path, init));
}

export function post<T>(path: string, body: unknown = {}): Promise<T> {
  return sendJson('POST', path, JSON.stringify(body));
}

/** Sends JSON text verbatim. Used for payloads, because parsing them would round large integers. */
export async function sendJson<T>(method: Method, path: string, json: string, headers: Record<string, string> = {}): Promise<T> {
  return bodyOf(await send(method, path, { body: json, headers: { ...headers, 'Content-Type': 'application/json' } }));
}

export function jobPath(id: string): string {
  return `v1/jobs/${encodeURIComponent(id)}`;
}
