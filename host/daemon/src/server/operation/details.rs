//! The longer descriptions in `/openapi.json`, in Markdown. The manual's HTTP reference is generated from them.

/// The introduction to the API: the conventions, error codes and limits that all routes share.
pub(super) const OVERVIEW: &str = "\
## Conventions

Send request bodies as `application/json`. Times are RFC 3339 in UTC with milliseconds, and keys that end in `_ms` \
are durations in milliseconds. In responses, `payload` and `result` are strings of JSON text, not nested JSON, and a \
key without a value is `null`. Later versions may add keys, so ignore those you don't know.

## Errors

An error response is a `Problem` object with the content type `application/problem+json`. Match on its `code`, because \
the wording of `detail` and `hint` can change. Problems with status 429 or 503 have a `Retry-After` header.

| Code | Status | Meaning |
|---|---|---|
| `bad_request` | 400 | A field or parameter is invalid. |
| `duplicate_step` | 400 | The attempt has already used this step name. |
| `unauthorized` | 401 | The request needs a valid token. |
| `forbidden` | 403 | The token lacks a role or job type, the lease belongs to another token, the request is \
cross-site, or the `Host` isn't allowed. |
| `over_ceiling` | 403 | A deployment asks for more than its ceiling allows. |
| `not_found` | 404 | The job, type, schedule or path doesn't exist. |
| `method_not_allowed` | 405 | The path doesn't support this method. |
| `timeout` | 408 | The body didn't arrive in time. |
| `wrong_state` | 409 | The current state doesn't allow this change. |
| `job_finished` | 409 | The signal's job is completed, dead or cancelled. |
| `signal_timed_out` | 409 | The job's wait for this signal has timed out. |
| `ambiguous_signal` | 409 | The signal is addressed by key, and the key's holder has a successor and isn't waiting for it. |
| `too_many_signals` | 409 | The job already has 100 signals. |
| `lease_lost` | 409 | The job was cancelled, timed out or was claimed by another worker. |
| `step_refused` | 409 | The step conflicts with the job's history or limits, so the attempt has ended. |
| `key_conflict` | 409 | The `Idempotency-Key` was used with a different body. |
| `missing_code` | 409 | The release must include the files listed in the field `missing_code`. |
| `no_secret_key` | 409 | The daemon lacks the `JOBQ_SECRET_KEY` that a deployment's secrets need. |
| `suspended` | 409 | The tenant is suspended. |
| `name_overlap` | 409 | The tenant's name is a prefix of the operator's job types. |
| `precondition_failed` | 412 | The type's newest version doesn't match `If-Match` or `If-None-Match`. |
| `too_large` | 413 | The body or a signal's value is too large, or there are too many jobs. |
| `unsupported_media_type` | 415 | The `Content-Type` is wrong. |
| `invalid_code` | 422 | A deployment's code doesn't load. |
| `too_many_requests` | 429 | The jobs would exceed `server.max_pending`, or the write would leave less than `disk_reserve` free. |
| `internal` | 500 | An unexpected error occurred, usually in the database. |
| `database_locked` | 503 | The `lock_timeout` expired. Nothing was enqueued, and the request won't be carried out later. |
| `disk_full` | 503 | The database's disk has no room. A worker should repeat the request: each refusal restarts its attempt's timeout. |
| `unavailable` | 503 | The database is unavailable, the daemon is stopping or paused and accepts no claims, or too many long polls or unread responses are open. |

## Lost responses

A request that the daemon has begun continues if you disconnect, unless it is a long poll or a stream. Deploying, \
restoring and rolling back can take minutes, which is longer than many proxies wait. Retry such a request with the same \
`Idempotency-Key`. The retry waits for the first request and gets its response, which the daemon keeps in memory for up \
to 15 minutes. Without the key, a retry also waits, but finds nothing to change if the first request has already been \
stored. The same goes for a retry that reaches another daemon. Roll back by a release's number, so that a retry can't \
undo a second release.

## Request limits

| Body | Maximum size |
|---|---|
| One job | `queue.max_payload` plus 64 KiB |
| Bulk enqueue | 64 MiB, 100,000 jobs, and 500,000 tags and dependencies |
| Claim | 16 KiB |
| Completion | `max_result` plus 16 MiB, or plus one job if that is larger |
| Others | The size of one job, but at least 1 MiB |

A client has 10 seconds to send the headers, 30 for the first 128 KiB of the body, and 30 for the rest.

| Concurrent use | Per daemon | Per token | Beyond the limit |
|---|---|---|---|
| Connections | 512 | | An idle one is closed |
| Claims, streams and long polls | 288 | 216 | 503 |
| Streams and long polls alone | 128 | 96 | 503 |
| Lease renewals | 32 | 24 | The request waits |
| Other requests | 112 | 84 | The request waits |
| Bodies of 128 KiB to 4 MiB | 32 MiB | 24 MiB | The request waits |
| Larger bodies | 128 MiB | 64 MiB | The request waits |
| Unread responses over 256 KiB | 128 MiB | 96 MiB | 503, or the response waits if the request changed something |

A deployment's body may exceed 64 MiB, up to about twice `max_code`. Such a body counts as 64 MiB towards these \
limits.

Logs, attempts, step values and large claims are read from the database as you receive them, so they leave out \
anything that is deleted meanwhile. Each of their pages counts as a response. If a page can't be read or exceeds the \
limit, the connection closes before the body ends; repeat the request.";

pub(in crate::server) const ENQUEUE: &str = "\
If you get no response, repeat the request with the same `Idempotency-Key` and an identical body. If the first \
request succeeded, you get its response again with the header `Idempotency-Replayed: true`, and nothing changes. Each \
token has its own keys, which are kept for 7 days.

jobq's clients generate keys of the form `jobq-auto:MILLISECONDS:SECONDS:RANDOM`: the Unix time, how long they will \
retry, and a unique value. The daemon derives a single job's id from such a key, the token's name and the \
body, and so rarely has to store the key. It does for a job with a unique key, and if a retention period is \
shorter than `SECONDS` plus ten minutes.

On SQLite, the request waits while another process holds the write lock, and may enqueue the job even if you \
have disconnected. Set `lock_timeout` to get a `database_locked` error instead.";

pub(in crate::server) const ENQUEUE_MANY: &str = "\
If any job is invalid, none are enqueued, and `errors` in the response lists the first 20 invalid jobs. \
`Idempotency-Key` and `lock_timeout` work as they do for a single job.";

pub(in crate::server) const SIGNAL: &str = "\
A job takes one signal of each name. Sending the same value again changes nothing, so you can safely retry the \
request. Another value gets `conflicting_signal`. A retry by key gets `not_found` if the job no longer holds the key.";

pub(in crate::server) const LIST: &str = "\
To get the next page, pass the response's `next` as `cursor`. Continue until `next` is `null`, even if a page is \
empty: `search` uses no index, so each request stops scanning after about a second.";

pub(in crate::server) const CHANGE_MANY: &str = "\
To preview the change, send `dry_run`. More jobs may match by the time you confirm, so pass the response's \
`selection` as `only` to change just the jobs that were counted.";

pub(in crate::server) const LOGS: &str = "\
The stream has a `line` event for each log line, then an `end` event with the job's final `status`. It starts \
at `after`, or after the event in `Last-Event-ID`, so a client that reconnects gets each line once.";

pub(in crate::server) const EVENTS: &str = "\
Reconnect to the same daemon within a minute, with `Last-Event-ID`, to receive the events that you missed. A busy queue skips `job` events, so use \
`GET /v1/jobs/{id}?wait=60s` to wait for a particular job.

| Event | Sent when | Fields |
|---|---|---|
| `changed` | The number of jobs in a state changes | `status` |
| `job` | A job finishes or an attempt fails | `id`, `type`, `status`, `outcome`, `error`, `at` |
| `skipped` | Events are left out | `count` |
| `plugin` | A plugin changes state | `type`, `state`, `digest`, `reason`, `at` |";

pub(in crate::server) const READY: &str = "If the daemon isn't ready, the status is 503 and the text gives the reason.";

pub(in crate::server) const SESSION: &str =
    "If the daemon has tokens, this endpoint needs one, but no particular role.";

pub(in crate::server) const WHY: &str = "\
| `reason` | The job |
|---|---|
| `completed`, `dead`, `cancelled` | has finished |
| `running`, `starting` | is running, or has been claimed |
| `parents` | is waiting for its dependencies |
| `sleep`, `signal`, `jobs`, `backoff` | is suspended until a sleep ends, a signal arrives, other jobs finish, or the next try of a step is due |
| `not_due`, `retry` | is scheduled for later, or is waiting for a retry |
| `suspended`, `tenant_limit` | belongs to a tenant that is suspended, or is throttled by its plan |
| `paused`, `type_limit`, `group_limit` | is of a paused type, or its type or group is throttled |
| `group_held` | is in a group that a `retry_after` has put on hold |
| `daemon_gone` | was running on a daemon that has disappeared |
| `no_daemon`, `no_plugin`, `broken_plugin`, `refused_plugin`, `settings`, `compiling` | has no daemon that can run it |
| `failing` | is only served by daemons whose claims or writes keep failing |
| `stuck` | has a history that doesn't fit the code that last ran it |
| `set_aside` | is skipped because the database rejects updates to it |
| `external_worker` | is waiting for an external worker |
| `suspect`, `isolation` | is suspected of crashing a daemon, or is waiting while a suspect runs alone |
| `type_full`, `slots_full` | is waiting for a free slot |
| `slots_reserved` | is waiting because the free slots are reserved for other types |
| `next` | is due, and nothing keeps it from starting |";

pub(in crate::server) const CLAIM: &str = "\
Each job comes with a `lease`, which identifies the attempt in your reports. Renew it after a third of `lease_ms`. \
Once a lease has ended, reports get `lease_lost` and change nothing. If you get no response to a report, send it again.

If you disconnect just as the daemon sends a job, that attempt is lost. To abandon a waiting claim safely, shut down \
only the sending side of the connection, read until it closes, and run or snooze any job that arrives.";

pub(in crate::server) const FINISH_STEP: &str = "\
If any follow-up job is invalid, nothing is stored and the attempt continues. To wait for follow-up jobs later, give \
each an `id` and include the ids in `value`, so that later attempts have them too. If another job holds a follow-up's \
unique key, no job gets its `id`, and a wait for that id is a wait for the holder.";

pub(in crate::server) const BEGIN_STEP: &str = "\
A request that does more than replay an outcome must list every recorded step and wait in `reached`, except those inside \
other steps. If it doesn't, the attempt ends and the job is stuck. An invalid or repeated name, or an \
exceeded limit, makes the job dead. In both cases the error is 409 `step_refused`, here as for the other step requests.

A step that is left to the next attempt is answered like one in its backoff. That happens once the attempt has used half \
of its time, or if the worker is `stopping`. Waiting for that backoff ends the attempt as continued.";

pub(in crate::server) const ABORT: &str = "\
This is for a worker that finds out only after a suspension that its handler was waiting for something else too. Once \
the job has been claimed again, the error is 409 `lease_lost`.";

pub(in crate::server) const STEP_HISTORY: &str = "\
A worker that runs steps concurrently hands their stored outcomes to the handler in this order, one at a time, and begins \
nothing else while the handler waits for one of them. Every race then has the same winner again. To replay a step or \
wait without a request, take its entry in `outcomes`, if that has the same kind and, for a wait for jobs, the same ids.";

pub(in crate::server) const REQUEUE: &str = "\
The job runs again, and the attempt doesn't count. If the job has `max_attempts = 1` or `dead_on = [\"lost\"]`, it is \
dead instead.";

pub(in crate::server) const SUSPEND: &str = "\
If the response has `\"suspended\": true`, drop the job without a report. When the job is claimed again, rerun the \
handler and repeat this request to get the outcome. The daemon doesn't detect a reused `name` here.";

pub(in crate::server) const DEPLOY: &str = "\
The type must belong to a tenant, or match a pattern in the daemon's settings, such as `[jobs.\"shop.*\"]`. The plan or \
the pattern's table is its ceiling. The response comes once the code has loaded. Every job that is claimed after that \
runs on this version, on any daemon. A deployment that fails changes nothing.

The error is 403 `over_ceiling` if a setting exceeds the ceiling, 409 if a file defines the type or its tenant is \
suspended, 413 if the code is too large, and 422 `invalid_code` if it doesn't load. A daemon without tokens refuses every \
deployment.";

pub(in crate::server) const PUT_TENANT: &str = "\
A new tenant needs a `plan`, and the response then has its `token`. Other daemons normally see a change within a second.

The error is 400 for an unknown plan, and 409 if the name overlaps the operator's job types or the tenant is being \
erased. A daemon without tokens refuses every request about tenants.";

pub(in crate::server) const ERASE_TENANT: &str = "\
Deletes the tenant with its jobs, code, secrets and schedules, and responds once they are gone. If the request or the \
daemon fails first, the daemons finish the erasure by themselves. Until then, the tenant has `erasing` set.";

pub(crate) const RELEASE: &str = "\
Each type is described as for `PUT /v1/types/{type}`, and each schedule as for `PUT /v1/schedules/{name}`. The daemon \
checks and loads all of them, and then stores either all or none. Attempts that start afterwards use the new versions. \
The status is 200 if nothing had to change.

To send each file only once, name it with `code_sha256` and leave `code` empty. If the response is 409 with the code \
`missing_code`, repeat the request with the files that it lists. One release may have four times `max_code` of them.";

pub(crate) const ROLL_BACK: &str = "\
Stores a release that restores the types and schedules which that one changed, with their secrets, and removes those \
which it added. `latest` is the newest release that isn't a rollback and hasn't been rolled back.

The status is 409 if a later release has changed the same types or schedules, or an earlier version is no longer stored.";
