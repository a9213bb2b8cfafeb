export type paths = Record<string, never>;
export type webhooks = Record<string, never>;
export interface components {
    schemas: {
        /** @description An attempt that has ended. */
        Attempt: {
            /**
             * Format: uint32
             * @description The attempt number, starting at 1.
             */
            attempt: number;
            /** @description SHA-256 of the `.wasm` that ran. */
            digest: string | null;
            /**
             * Format: uint64
             * @description How long the attempt ran, in milliseconds.
             */
            duration_ms: number;
            /** @description The error message, or `null` if there was none. */
            error: string | null;
            /**
             * Format: uint64
             * @description `null` for a type with unlimited fuel.
             */
            fuel: number | null;
            /**
             * Format: int64
             * @description Its fencing token.
             */
            lease: number;
            /** @description How the attempt ended. */
            outcome: components["schemas"]["AttemptOutcome"];
            /**
             * Format: uint64
             * @description The guest's peak memory use in bytes, or `null` if it wasn't measured.
             */
            peak_memory_bytes: number | null;
            /** @description When the attempt started. */
            started_at: components["schemas"]["Instant"];
            /** @description The daemon or external worker that ran it; `null` if an earlier version of jobq recorded it. */
            worker: string | null;
        };
        /** @enum {string} */
        AttemptOutcome: "completed" | "failed" | "trapped" | "timed_out" | "out_of_fuel" | "out_of_memory" | "cancelled" | "lost" | "snoozed" | "given_back";
        /** @description What earlier attempts have done about a step. */
        BegunWorkStep: {
            /**
             * Format: uint32
             * @description Attempts that have begun the step and not finished it: its effect may have happened.
             */
            interrupted: number;
            /** @description The value that an earlier attempt has stored, as JSON text. The step must not run again. `null`: there is none. */
            value: string | null;
        };
        /** @description What happened in one step. */
        Bucket: {
            /**
             * Format: uint64
             * @description Attempts that completed.
             */
            completed: number;
            /**
             * Format: uint64
             * @description The number of due jobs: the sum of each type's highest sample.
             */
            depth: number;
            /**
             * Format: uint64
             * @description Jobs added.
             */
            enqueued: number;
            /**
             * Format: uint64
             * @description Attempts that failed.
             */
            failed: number;
            /**
             * Format: uint64
             * @description How long a job had been due that nobody had started, at most; `null` if none was due when a daemon looked.
             */
            oldest_due_ms: number | null;
            /**
             * Format: uint64
             * @description How long half of the attempts ran that completed or failed; `null` if none did.
             */
            run_p50_ms: number | null;
            /** Format: uint64 */
            run_p95_ms: number | null;
            /** @description When it began. */
            time: components["schemas"]["Instant"];
            /**
             * Format: uint64
             * @description How long half of the jobs waited that were started; `null` if none was.
             */
            wait_p50_ms: number | null;
            /** Format: uint64 */
            wait_p95_ms: number | null;
        };
        /** @description Jobs that were cancelled. */
        CancelledJobs: {
            /** Format: uint */
            cancelled: number;
            /**
             * Format: uint
             * @description Left alone, because they changed before their turn.
             */
            changed_meanwhile: number;
        };
        /** @description A manual change to a job. */
        Change: {
            /** @description `edited`, `retried` or `cancelled`. */
            action: string;
            /** @description A human-readable description of what changed. */
            detail: string;
            /** @description When the change was made. */
            time: components["schemas"]["Instant"];
            /** @description The user and the host, such as `ana@web-1`. */
            who: string;
        };
        /** @description What became of the jobs, or would. */
        Changed: components["schemas"]["DryRun"] | components["schemas"]["ChangedJobs"];
        /** @description What became of a job that was named by its id. */
        ChangedJob: {
            /** @description Why nothing was done. */
            error: string | null;
            /** @description The job's id. */
            id: string;
            /** @description The state it is in now, or `deleted`; `null` if nothing was done. */
            status: string | null;
            /** @description The state it was in; `null` if nothing was done. */
            was: string | null;
        };
        /** @description What became of the jobs of a filter. */
        ChangedJobs: components["schemas"]["RetriedJobs"] | components["schemas"]["CancelledJobs"] | components["schemas"]["DeletedJobs"];
        /** @description What a worker takes. */
        Claim: {
            /**
             * Format: uint
             * @description The most jobs, 1 to 100. Default 1.
             */
            max?: number | null;
            /** @description The types that it can run, at most 100. */
            types: string[];
            /** @description What people call the worker, such as `web-1`. */
            worker?: string | null;
        };
        /** @description The result of an attempt that has no follow-up jobs. */
        Completion: {
            lease: components["schemas"]["WorkLease"];
            /**
             * @description Any JSON value, kept byte for byte, up to `max_result` of the type. Default `null`.
             * @default null
             */
            result: unknown;
        };
        /** @description The outcome of each completion. */
        CompletionErrors: {
            /** @description In input order: `null` if it was recorded, or else what `/v1/work/complete` would have responded. */
            errors: (components["schemas"]["Problem"] | null)[];
        };
        /** @description How many jobs match. */
        Count: {
            /** Format: uint */
            count: number;
            /** @description Whether there may be more: at most 10,000 are counted. */
            more: boolean;
        };
        /** @description A daemon as JSON. */
        Daemon: {
            /**
             * Format: uint32
             * @description Attempts that it was running.
             */
            busy: number;
            /** @description When it became quiet and stopped claiming jobs; `null` if it isn't quiet. */
            drained_at: components["schemas"]["Instant"] | null;
            /** Format: uint32 */
            pid: number;
            /** @description When it last reported. */
            seen_at: components["schemas"]["Instant"];
            /**
             * Format: uint32
             * @description Attempts that it can run at once.
             */
            slots: number;
            started_at: components["schemas"]["Instant"];
            /** @description Its name in the column `worker` of the jobs that it runs. */
            worker: string;
        };
        /** @description The daemons of the queue. */
        Daemons: {
            daemons: components["schemas"]["Daemon"][];
        };
        /** @description Dead jobs of one type with the same error. */
        DeadGroup: {
            /**
             * Format: uint
             * @description The number of dead jobs in the group.
             */
            count: number;
            /** @description The first line of the latest job's error. */
            error: string;
            /** @description The id of the job that died last. */
            example: string;
            /** @description Names the group. */
            fingerprint: string;
            first_at: components["schemas"]["Instant"];
            /** @description When the most recent job died. */
            last_at: components["schemas"]["Instant"];
            /** @description What the errors have in common, with `…` for each value such as an id, an address or a path. */
            pattern: string;
            /** @description The job type. */
            type: string;
        };
        /** @description Dead jobs in groups. */
        DeadGroups: {
            /**
             * Format: uint
             * @description How many jobs are in the groups: at most the newest 10,000.
             */
            counted: number;
            /** @description Those that died last come first. */
            groups: components["schemas"]["DeadGroup"][];
            /** @description Whether there are others. */
            more: boolean;
        };
        /** @description Jobs that were deleted. */
        DeletedJobs: {
            /**
             * Format: uint
             * @description Left alone, because they changed before their turn.
             */
            changed_meanwhile: number;
            /** Format: uint */
            deleted: number;
            /**
             * Format: uint
             * @description Left alone, because something refers to them.
             */
            kept: number;
        };
        /** @enum {string} */
        Dependency: "waiting" | "broken" | "waived" | "met";
        /** @description A plugin version that began or ceased to serve. */
        Deployment: {
            /** @description SHA-256 of the version that was deployed or quarantined. */
            digest: string;
            kind: components["schemas"]["DeploymentKind"];
            time: components["schemas"]["Instant"];
            type: string;
        };
        /**
         * @description What happened to a version.
         * @enum {string}
         */
        DeploymentKind: "deployed" | "rolled_back";
        /** @description The jobs that a change would apply to. */
        DryRun: {
            dry_run: boolean;
            /** @description The ids of the first ten. */
            first: string[];
            /**
             * Format: uint
             * @description How many jobs match.
             */
            matched: number;
            /** @description Send this as `only` to change no other jobs than these. `null` if there are more than 100,000. */
            selection: components["schemas"]["JobSet"] | null;
        };
        /** @description Percentiles of run times. */
        Durations: {
            /** Format: uint64 */
            p50_ms: number;
            /** Format: uint64 */
            p95_ms: number;
            /** Format: uint64 */
            p99_ms: number;
        };
        /** @description New values for a job. What is left out stays as it is. */
        Edit: {
            /** @description Not before this instant: RFC 3339, or a local time such as `2026-12-01 03:00`. */
            at?: string | null;
            /** @description The group whose limits it shares, and which takes turns with others. */
            group?: string | null;
            /** @description Not before this much time has passed from now, such as `10s` or `2h`; `0s` is now. */
            in?: string | null;
            /**
             * Format: uint32
             * @description Attempts before the job is dead; it gets another one in any case.
             */
            max_attempts?: number | null;
            /**
             * @description Any JSON value. Steps that are finished keep their results.
             * @default null
             */
            payload: unknown;
            /**
             * Format: int16
             * @description Higher is claimed first.
             */
            priority?: number | null;
            /** @description Time limit of one attempt, such as `30s`. */
            timeout?: string | null;
        };
        /**
         * @description Why a lease is over.
         * @enum {string}
         */
        EndReason: "cancelled" | "timed_out" | "lost";
        /** @description A lease that is over. */
        EndedLease: {
            lease: components["schemas"]["WorkLease"];
            reason: components["schemas"]["EndReason"];
        };
        /** @description What became of a job that was enqueued. */
        EnqueuedJob: {
            /** @description Whether it was added. */
            added: boolean;
            /** @description The id of the job; if another job holds its key, the id of that one. */
            id: string;
            /** @description Whether the job that holds the key has the new payload and time. */
            replaced: boolean;
        };
        /** @description The jobs that were enqueued together, in the same order. */
        EnqueuedJobs: {
            jobs: components["schemas"]["EnqueuedJob"][];
        };
        /** @description How an awaited job ended. */
        FinishedJob: {
            /** @description Why the job is dead or cancelled, if that is known. */
            error: string | null;
            id: string;
            /** @description JSON text; `null` if the job didn't complete or its result is empty or `null`. */
            result: string | null;
            /** @description `completed`, `dead` or `cancelled`. */
            status: components["schemas"]["JobStatus"];
        };
        /** @description A step that has done its work. */
        FinishedWorkStep: {
            /** @description Jobs to add in the same transaction. Needs the role `enqueue` too. */
            enqueue?: components["schemas"]["NewJob"][];
            lease: components["schemas"]["WorkLease"];
            name: string;
            /**
             * @description Any JSON value, at most 256 KiB. Default `null`.
             * @default null
             */
            value: unknown;
        };
        /** @description What a plugin may use besides its job. */
        Grants: {
            /** @description The directories as it sees them, with `(read-only)` behind those that it can't write. */
            dirs: string[];
            /** @description The types that it may enqueue. */
            enqueue: string[];
            /** @description The names of its variables. */
            env: string[];
            /** @description The origins that it may send requests to. */
            http: string[];
            /** @description The types of parents whose results it may read. */
            read_results: string[];
            /** @description The names of its secrets. */
            secrets: string[];
            /** @description What it may connect to. */
            tcp: string[];
        };
        /** @description How a group is retried. */
        GroupRetry: {
            /**
             * @description Change nothing, and count the jobs of the group.
             * @default false
             */
            dry_run: boolean;
            /** @description The `selection` of a dry run: retry only those jobs. */
            only?: components["schemas"]["JobSet"];
        };
        /** @description The points of the charts. */
        History: {
            /** @description One for each step, oldest first. The last one is not over. */
            buckets: components["schemas"]["Bucket"][];
            /** @description The changes of plugin versions in this range, oldest first. */
            deployments: components["schemas"]["Deployment"][];
            from: components["schemas"]["Instant"];
            /** Format: uint64 */
            step_ms: number;
            to: components["schemas"]["Instant"];
        };
        /**
         * Format: date-time
         * @description RFC 3339 in UTC, with milliseconds
         */
        Instant: string;
        /** @description What is wrong with one of many jobs. */
        ItemProblem: {
            detail: string;
            /**
             * Format: uint
             * @description Its number, from 0.
             */
            index: number;
        };
        /** @description A job: the columns of the table. */
        Job: {
            /**
             * Format: uint32
             * @description Attempts that have ended.
             */
            attempts: number;
            /** @description When it ended. */
            completed_at: components["schemas"]["Instant"] | null;
            created_at: components["schemas"]["Instant"];
            /** @description The id of the job whose handler added it. That job may have been deleted since. */
            enqueued_by: string | null;
            /** @description What went wrong in the latest failed attempt; in a list, the first line of it. */
            error: string | null;
            group_key: string | null;
            id: string;
            /**
             * Format: int64
             * @description The fencing token of the latest attempt.
             */
            lease: number;
            lease_until: components["schemas"]["Instant"] | null;
            /**
             * Format: uint32
             * @description Its own limit; `null`: that of its type.
             */
            max_attempts: number | null;
            /** @description The input of its handler, as JSON text, byte for byte. */
            payload: string;
            /**
             * Format: int16
             * @description Higher is claimed first.
             */
            priority: number;
            /** @description What the latest attempt has reported. */
            progress: components["schemas"]["Progress"] | null;
            /** @description What its handler returned, byte for byte. */
            result: string | null;
            /** @description When it is or was due. */
            scheduled_at: components["schemas"]["Instant"];
            /** @description By when its first attempt must start. */
            start_by: components["schemas"]["Instant"] | null;
            /** @description Start of the latest attempt. */
            started_at: components["schemas"]["Instant"] | null;
            status: components["schemas"]["JobStatus"];
            tags: {
                [key: string]: string;
            };
            /**
             * Format: uint64
             * @description Its own time limit for an attempt; `null`: that of its type.
             */
            timeout_ms: number | null;
            /** @description The trace that it continues, as W3C Trace Context writes it. */
            traceparent: string | null;
            type: string;
            unique_key: string | null;
            /** @description Until when it holds its key, even if it completes before. */
            unique_until: components["schemas"]["Instant"] | null;
            /** @description `null` unless the job is pending or failed. */
            waiting: components["schemas"]["WaitingFor"] | null;
            /** @description The daemon of the latest attempt. */
            worker: string | null;
        };
        /** @description A job with all that is known of it. */
        JobDetails: {
            /**
             * Format: uint32
             * @description Attempts that have ended.
             */
            attempts: number;
            /** @description The last 100 attempts that have ended, oldest first. */
            attempts_log: components["schemas"]["Attempt"][];
            /** @description The last 100 manual changes, oldest first. */
            changes: components["schemas"]["Change"][];
            /** @description The first 100 jobs that wait for it. */
            children: components["schemas"]["Relative"][];
            /** @description When it ended. */
            completed_at: components["schemas"]["Instant"] | null;
            created_at: components["schemas"]["Instant"];
            /** @description The id of the job whose handler added it. That job may have been deleted since. */
            enqueued_by: string | null;
            /** @description What went wrong in the latest failed attempt; in a list, the first line of it. */
            error: string | null;
            /** @description The last 100 jobs that its handler added, oldest first. */
            follow_ups: components["schemas"]["JobLink"][];
            group_key: string | null;
            id: string;
            /**
             * Format: int64
             * @description The fencing token of the latest attempt.
             */
            lease: number;
            lease_until: components["schemas"]["Instant"] | null;
            /**
             * Format: uint32
             * @description Its own limit; `null`: that of its type.
             */
            max_attempts: number | null;
            /** @description The first 100 jobs that it waits for. */
            parents: components["schemas"]["Relative"][];
            /** @description The input of its handler, as JSON text, byte for byte. */
            payload: string;
            /**
             * Format: int16
             * @description Higher is claimed first.
             */
            priority: number;
            /** @description What the latest attempt has reported. */
            progress: components["schemas"]["Progress"] | null;
            /** @description What its handler returned, byte for byte. */
            result: string | null;
            /** @description When it is or was due. */
            scheduled_at: components["schemas"]["Instant"];
            /** @description The signals that it has received, oldest first. */
            signals: components["schemas"]["Signal"][];
            /** @description By when its first attempt must start. */
            start_by: components["schemas"]["Instant"] | null;
            /** @description Start of the latest attempt. */
            started_at: components["schemas"]["Instant"] | null;
            status: components["schemas"]["JobStatus"];
            /** @description The results that its handler has stored, in the order in which they were first begun. */
            steps: components["schemas"]["Step"][];
            tags: {
                [key: string]: string;
            };
            /**
             * Format: uint64
             * @description Its own time limit for an attempt; `null`: that of its type.
             */
            timeout_ms: number | null;
            /** @description The trace that it continues, as W3C Trace Context writes it. */
            traceparent: string | null;
            type: string;
            unique_key: string | null;
            /** @description Until when it holds its key, even if it completes before. */
            unique_until: components["schemas"]["Instant"] | null;
            /** @description The signal or the jobs that its handler is waiting for; `null` if it isn't waiting for any. */
            wait: components["schemas"]["Wait"] | null;
            /** @description `null` unless the job is pending or failed. */
            waiting: components["schemas"]["WaitingFor"] | null;
            /** @description The daemon of the latest attempt. */
            worker: string | null;
        };
        /** @description Which jobs. Each part that is set must fit. */
        JobFilter: {
            /**
             * @description What `since` and `until` compare: `created`, `started` or `ended`.
             * @default null
             */
            by: string | null;
            /**
             * @description In the group of dead jobs that has this fingerprint.
             * @default null
             */
            dead_group: string | null;
            /**
             * @description That ran on this version of a handler: the SHA-256 of its file, or the beginning of it.
             * @default null
             */
            digest: string | null;
            /**
             * @description That the handler of the job with this full id has added.
             * @default null
             */
            enqueued_by: string | null;
            /**
             * @description Whose latest error contains this text, ignoring case.
             * @default null
             */
            error: string | null;
            /**
             * @description Of this group.
             * @default null
             */
            group: string | null;
            /**
             * @description Whose id begins with this text.
             * @default null
             */
            id: string | null;
            /**
             * @description With this unique key, held or not.
             * @default null
             */
            key: string | null;
            /**
             * @description Whose id, payload, unique key, group, error or a tag (`name=value`) contains this text, ignoring ASCII case.
             * @default null
             */
            search: string | null;
            /**
             * @description From this moment on: RFC 3339, or a duration ago such as `2h`.
             * @default null
             */
            since: string | null;
            /**
             * @description In one of these states.
             * @default []
             */
            status: string[];
            /**
             * @description With all of these tags. As a parameter `name=value`, which can be repeated.
             * @default {}
             */
            tag: {
                [key: string]: string;
            };
            /**
             * @description Of this type.
             * @default null
             */
            type: string | null;
            /**
             * @description Before this moment.
             * @default null
             */
            until: string | null;
            /**
             * @description Pending or failed, and waiting for a worker (`due`), their time (`scheduled`) or their parents (`blocked`).
             * @default null
             */
            waiting: string | null;
        };
        /** @description Another job. */
        JobLink: {
            /** @description Its id. */
            id: string;
            /** @description Its current status. */
            status: components["schemas"]["JobStatus"];
            /** @description Its type. */
            type: string;
        };
        /** @description An opaque string that names a set of jobs. */
        JobSet: string;
        /** @enum {string} */
        JobStatus: "pending" | "running" | "completed" | "failed" | "dead" | "cancelled";
        /** @description A job in a list. */
        JobSummary: {
            /**
             * Format: uint32
             * @description Attempts that have ended.
             */
            attempts: number;
            /** @description When it ended. */
            completed_at: components["schemas"]["Instant"] | null;
            created_at: components["schemas"]["Instant"];
            /** @description The id of the job whose handler added it. That job may have been deleted since. */
            enqueued_by: string | null;
            /** @description What went wrong in the latest failed attempt; in a list, the first line of it. */
            error: string | null;
            group_key: string | null;
            id: string;
            /**
             * Format: int64
             * @description The fencing token of the latest attempt.
             */
            lease: number;
            lease_until: components["schemas"]["Instant"] | null;
            /**
             * Format: uint32
             * @description Its own limit; `null`: that of its type.
             */
            max_attempts: number | null;
            /** @description The first 200 characters of the payload on one line, ending in `…` if there are more. */
            payload_preview: string;
            /**
             * Format: int16
             * @description Higher is claimed first.
             */
            priority: number;
            /** @description What the latest attempt has reported. */
            progress: components["schemas"]["Progress"] | null;
            /** @description When it is or was due. */
            scheduled_at: components["schemas"]["Instant"];
            /** @description By when its first attempt must start. */
            start_by: components["schemas"]["Instant"] | null;
            /** @description Start of the latest attempt. */
            started_at: components["schemas"]["Instant"] | null;
            status: components["schemas"]["JobStatus"];
            tags: {
                [key: string]: string;
            };
            /**
             * Format: uint64
             * @description Its own time limit for an attempt; `null`: that of its type.
             */
            timeout_ms: number | null;
            /** @description The trace that it continues, as W3C Trace Context writes it. */
            traceparent: string | null;
            type: string;
            unique_key: string | null;
            /** @description Until when it holds its key, even if it completes before. */
            unique_until: components["schemas"]["Instant"] | null;
            /** @description `null` unless the job is pending or failed. */
            waiting: components["schemas"]["WaitingFor"] | null;
            /** @description The daemon of the latest attempt. */
            worker: string | null;
        };
        /** @description A page of jobs. */
        Jobs: {
            /** @description There may be fewer than the limit although there is a next page, if many were compared with the filter. */
            jobs: components["schemas"]["JobSummary"][];
            /** @description `cursor` of the next page; `null` after the last one. */
            next: string | null;
            /**
             * Format: uint
             * @description How many jobs this request compared with the filter; 0 if their state and type decide.
             */
            searched: number;
            /** @description If the search ran out of time: how far it got, as the time by which the list is sorted. */
            searched_to: components["schemas"]["Instant"] | null;
        };
        /**
         * @description How important a line is.
         * @enum {string}
         */
        Level: "debug" | "info" | "warn" | "error";
        /** @description What one attempt may use, and how often a job is tried. */
        Limits: {
            /**
             * Format: uint32
             * @description Attempts at once in a daemon; `null`: its default share of the slots.
             */
            concurrency: number | null;
            /**
             * Format: uint64
             * @description `null`: unlimited.
             */
            fuel: number | null;
            /** Format: uint32 */
            max_attempts: number;
            /** Format: uint */
            memory_bytes: number;
            /** Format: uint64 */
            timeout_ms: number;
        };
        /** @enum {string} */
        LineSource: "log" | "stdout" | "stderr";
        /** @description A line that an attempt has written. */
        LogLine: {
            /**
             * Format: uint32
             * @description The number of the attempt.
             */
            attempt: number;
            /**
             * Format: int64
             * @description The fencing token of the attempt.
             */
            lease: number;
            /** @description `debug`, `info`, `warn` or `error`; `null` for stdout and stderr. */
            level: string | null;
            message: string;
            source: components["schemas"]["LineSource"];
            time: components["schemas"]["Instant"];
        };
        /** @description Log lines of a job. */
        Logs: {
            lines: components["schemas"]["LogLine"][];
            /**
             * Format: uint
             * @description `after` of the next request.
             */
            next: number;
        };
        /** @description A job to be enqueued. */
        NewJob: {
            /**
             * @description Start after these jobs have completed. If one of them is dead or cancelled, this job is cancelled.
             * @default []
             */
            after: string[];
            /**
             * @description Start after these jobs have ended, whether they completed or not.
             * @default []
             */
            after_settled: string[];
            /** @description Earliest start: RFC 3339, or a local time such as `2026-12-01 03:00`. */
            at?: string | null;
            /** @description Jobs of a type take turns by group, and share the limits `per_group` of their group. */
            group?: string | null;
            /** @description Only for the follow-ups of an external worker: the job's id, a new UUID in lower case. Default: one is generated. */
            id?: string | null;
            /** @description Earliest start from now, such as `10s` or `2h`. */
            in?: string | null;
            /** @description Unique key: while an unfinished job of the same type holds it, nothing is added. */
            key?: string | null;
            /**
             * Format: uint32
             * @description The most attempts. Default: that of the type.
             */
            max_attempts?: number | null;
            /** @description With `replace`: start at the latest this long after the job was first enqueued. */
            max_wait?: string | null;
            /**
             * @description The input of its handler: any JSON value, kept byte for byte. Default `{}`.
             * @default null
             */
            payload: unknown;
            /**
             * Format: int16
             * @description Higher is claimed first. Default: that of the type.
             */
            priority?: number | null;
            /** @description Of many jobs that are enqueued together: a name for later ones, to be used in `after` and `after_settled`. */
            ref?: string | null;
            /**
             * @description Take the place of a waiting job that holds the key, or wait for the end of a running one.
             * @default false
             */
            replace: boolean;
            /** @description Cancel the job if its first attempt has not started this long after it is due. Default: that of the type. */
            start_within?: string | null;
            /**
             * @description Names with values, by which the job can be found.
             * @default {}
             */
            tags: {
                [key: string]: string;
            };
            /** @description Time limit of one attempt, such as `30s`. Default: that of the type. */
            timeout?: string | null;
            /** @description The trace that the job continues, as W3C Trace Context writes it. */
            traceparent?: string | null;
            /** @description The job type. */
            type: string;
            /** @description Hold the key for this long, even if the job completes before. */
            unique_for?: string | null;
        };
        /** @description A signal and the job that receives it. Give either `id`, or both `type` and `key`. */
        NewSignal: {
            /** @description The id of the job. */
            id?: string | null;
            /** @description The unique key of an unfinished job. */
            key?: string | null;
            /** @description The name that the handler waits for, 1 to 128 bytes. */
            name: string;
            /** @description The type of the job that holds `key`. */
            type?: string | null;
            /**
             * @description Any JSON value, at most 256 KiB. Default `null`.
             * @default null
             */
            value: unknown;
        };
        /** @description A trial that goes on. */
        OnTrial: {
            /** Format: uint32 */
            bad_in_a_row: number;
            /**
             * Format: uint32
             * @description Attempts that completed.
             */
            good: number;
        };
        /** @description A pause as JSON. */
        Pause: {
            paused_at: components["schemas"]["Instant"];
            reason: string | null;
            /** @description When it ends by itself; `null`: when it is resumed manually. */
            resume_at: components["schemas"]["Instant"] | null;
            /** @description `null`: all types. */
            type: string | null;
        };
        /** @description How a type is paused. */
        PauseOptions: {
            /**
             * Format: uint64
             * @description Resume by itself after this time.
             * @default null
             */
            for_ms: number | null;
            /**
             * @description Why, for everybody who looks at the queue.
             * @default null
             */
            reason: string | null;
        };
        /** @description The plugin of one type in one daemon, with the settings of the daemon that answers. */
        Plugin: {
            /**
             * Format: uint64
             * @description Attempts that this daemon has run on the version that serves.
             */
            attempts: number | null;
            /** @description SHA-256 of the version that serves. */
            digest: string | null;
            /** @description Its name in the plugin directory; `(external workers)` if external workers run the jobs. */
            file: string;
            grants: components["schemas"]["Grants"];
            limits: components["schemas"]["Limits"];
            /** @description Since when no job of the type is claimed. */
            paused_at: components["schemas"]["Instant"] | null;
            /** @description Why the file is refused or broken, or that no external worker has asked for jobs yet. */
            reason: string | null;
            /** @description When it entered this state; if it is `external`, when a worker last asked for jobs, or else when the daemon started. */
            since: components["schemas"]["Instant"] | null;
            /** @description `compiling`, `serving`, `refused`, `broken`, `missing` or `external`; without a daemon `present`, `missing` or `external`. */
            state: string;
            /** @description The counts of the version that serves, while it is on trial. */
            trial: components["schemas"]["OnTrial"] | null;
            /** @description The job type that the plugin serves. */
            type: string;
            /** @description The latest versions, the newest first. */
            versions: components["schemas"]["Version"][];
            /** @description The daemon. */
            worker: string | null;
        };
        /** @enum {string} */
        PluginVersionState: "trial" | "good" | "quarantined";
        /** @description The plugins. */
        Plugins: {
            plugins: components["schemas"]["Plugin"][];
        };
        /** @description Why a request was not carried out. */
        Problem: {
            /** @description For programs: `bad_request`, `not_found`, `wrong_state` and others. */
            code: string;
            /** @description For people: what is wrong. */
            detail: string;
            /** @description Of many jobs, those that are wrong. */
            errors?: components["schemas"]["ItemProblem"][];
            /** @description What to do about it. */
            hint: string | null;
            /** Format: uint16 */
            status: number;
            /** @description The status in words. */
            title: string;
            /** @description Always `about:blank`: `code` tells problems apart. */
            type: string;
            /** @description Of the job types in a claim, those that are refused. */
            types?: string[];
        };
        /** @description How far a job is, in the words of its handler. */
        Progress: {
            message: string;
            /** Format: uint8 */
            percent: number;
        };
        /** @description How many attempts ended in a minute, on average over the last five full minutes. */
        Rates: {
            /** Format: double */
            completed_per_minute: number;
            /** Format: double */
            failed_per_minute: number;
        };
        /** @description A parent or a child of a job. */
        Relative: {
            dependency: components["schemas"]["Dependency"];
            /** @description The related job's id. */
            id: string;
            /** @description The related job's current status. */
            status: components["schemas"]["JobStatus"];
        };
        /** @description A plugin version that is on trial again. */
        Released: {
            /** @description SHA-256 of the `.wasm`. */
            digest: string;
            /** @description The job type. */
            type: string;
        };
        /** @description The leases of jobs that go on. */
        Renewal: {
            /** @description At most 1,000. */
            leases: components["schemas"]["WorkLease"][];
        };
        /** @description What became of each lease. */
        Renewed: {
            /** @description They are over: the worker stops these jobs. */
            ended: components["schemas"]["EndedLease"][];
            /** @description They hold for another `lease_ms`. */
            held: components["schemas"]["WorkLease"][];
        };
        /** @description Jobs that were retried. */
        RetriedJobs: {
            /**
             * Format: uint
             * @description Left alone, because they changed before their turn.
             */
            changed_meanwhile: number;
            /**
             * Format: uint
             * @description Left alone, because another unfinished job holds their key.
             */
            key_taken: number;
            /**
             * Format: uint
             * @description Left alone, because they don't have the given step.
             */
            no_step: number;
            /** Format: uint */
            retried: number;
        };
        /** @description How a job is retried. Finished steps are not repeated, unless the request says so. */
        RetryOptions: {
            /**
             * @description Delete the results of all steps, so that the job starts over.
             * @default false
             */
            fresh: boolean;
            /**
             * @description Delete the results of this step and of those begun after it.
             * @default null
             */
            from_step: string | null;
            /**
             * @description Another input for its handler: any JSON value.
             * @default null
             */
            payload: unknown;
        };
        /** @description What is enqueued regularly, and when. */
        Schedule: {
            /** @description The cron expression, or `null` for an interval schedule. */
            cron: string | null;
            /** @description Why it enqueues nothing. */
            error: string | null;
            /**
             * Format: int64
             * @description The interval in milliseconds, or `null` for a cron schedule.
             */
            every_ms: number | null;
            /** Format: int64 */
            jitter_ms: number;
            /** @description The latest time that has passed. */
            last_at: components["schemas"]["Instant"] | null;
            /** @description What happens to times that passed while no daemon ran: `last`, `all` or `skip`. */
            missed: string;
            /** @description The schedule's unique name. */
            name: string;
            /** @description `null` until a daemon has computed it. */
            next_at: components["schemas"]["Instant"] | null;
            /** @description Whether a job is enqueued while an earlier one is unfinished: `allow` or `skip`. */
            overlap: string;
            /** @description When the schedule was paused, or `null` if it isn't paused. */
            paused_at: components["schemas"]["Instant"] | null;
            /** @description The payload of its jobs, as JSON text. */
            payload: string;
            /** @description `toml` for the settings, `sql` for other programs. */
            source: string;
            /** @description The type of the jobs that it enqueues. */
            type: string;
            /** @description The next five times; none if it is paused or can't be used. */
            upcoming: components["schemas"]["Instant"][];
            /** @description The time zone of `cron`. */
            zone: string;
        };
        /** @description A schedule, and how its jobs have fared. */
        ScheduleRow: {
            /** @description The cron expression, or `null` for an interval schedule. */
            cron: string | null;
            /** @description Why it enqueues nothing. */
            error: string | null;
            /**
             * Format: int64
             * @description The interval in milliseconds, or `null` for a cron schedule.
             */
            every_ms: number | null;
            /** Format: int64 */
            jitter_ms: number;
            /** @description The latest time that has passed. */
            last_at: components["schemas"]["Instant"] | null;
            /** @description What happens to times that passed while no daemon ran: `last`, `all` or `skip`. */
            missed: string;
            /** @description The schedule's unique name. */
            name: string;
            /** @description `null` until a daemon has computed it. */
            next_at: components["schemas"]["Instant"] | null;
            /** @description Whether a job is enqueued while an earlier one is unfinished: `allow` or `skip`. */
            overlap: string;
            /** @description When the schedule was paused, or `null` if it isn't paused. */
            paused_at: components["schemas"]["Instant"] | null;
            /** @description The payload of its jobs, as JSON text. */
            payload: string;
            /** @description Its latest five jobs, newest first. */
            recent: components["schemas"]["JobLink"][];
            /** @description `toml` for the settings, `sql` for other programs. */
            source: string;
            /** @description The type of the jobs that it enqueues. */
            type: string;
            /** @description The next five times; none if it is paused or can't be used. */
            upcoming: components["schemas"]["Instant"][];
            /** @description The time zone of `cron`. */
            zone: string;
        };
        /** @description The schedules. */
        Schedules: {
            schedules: components["schemas"]["ScheduleRow"][];
        };
        /** @description Which jobs to change. */
        Selection: {
            /**
             * @description All jobs in the states that the request takes by default; needed if there is no filter.
             * @default false
             */
            all: boolean;
            /**
             * @description Change nothing, and answer which jobs match.
             * @default false
             */
            dry_run: boolean;
            filter?: components["schemas"]["JobFilter"];
            /**
             * @description For a retry: delete the results of all steps.
             * @default false
             */
            fresh: boolean;
            /**
             * Format: uint
             * @description At most this many: those that ended first, or are due first.
             * @default null
             */
            limit: number | null;
            /** @description The `selection` of a dry run: change only those jobs, if they still match. */
            only?: components["schemas"]["JobSet"];
        };
        /** @description A signal that the job has received. */
        SentSignal: {
            /** @description Whether the job already had a signal of this name. If so, it keeps the earlier value. */
            duplicate: boolean;
            /** @description The id of the job. */
            id: string;
            /** @description The name of the signal. */
            name: string;
        };
        /** @description The caller, as the daemon sees it. */
        Session: {
            /** @description The daemon's current time. */
            now: components["schemas"]["Instant"];
            /** @description Any of `read`, `enqueue`, `signal`, `work` and `operate`. */
            roles: string[];
            /** @description The name of the token; `null` if the daemon has no tokens. */
            token: string | null;
            /** @description The job types that the roles apply to; `null` for all types. */
            types: string[] | null;
        };
        /** @description A signal that a job has received. */
        Signal: {
            /** @description Its name, unique within the job. */
            name: string;
            /** @description The first 300 characters of its value as JSON text. */
            preview: string;
            /** @description When it was sent. */
            sent_at: components["schemas"]["Instant"];
            /** @description The user or token that sent it, such as `ana@web-1`; `null` if it was inserted by SQL. */
            sent_by: string | null;
            /**
             * Format: uint64
             * @description The size of the value in bytes.
             */
            size: number;
        };
        /** @description The state of the queue. */
        Status: {
            /** Format: uint64 */
            cancelled: number;
            /** Format: uint64 */
            completed: number;
            /** @description Those that run. */
            daemons: components["schemas"]["Daemon"][];
            /** Format: uint64 */
            dead: number;
            /** Format: uint64 */
            failed: number;
            /** @description Since when the job that waits longest has been due, of all types; `null` if none is due. */
            oldest_due: components["schemas"]["Instant"] | null;
            paused: components["schemas"]["Pause"][];
            /** Format: uint64 */
            pending: number;
            rates: components["schemas"]["Rates"];
            /** Format: uint64 */
            running: number;
            /** @description The types that have waiting, running or dead jobs. */
            types: components["schemas"]["TypeCounts"][];
            /** @description The version of jobq. */
            version: string;
        };
        /** @description A step: a result that a handler has stored, so that a later attempt doesn't repeat the work. */
        Step: {
            /**
             * Format: uint32
             * @description The number of the latest attempt that began it.
             */
            attempt: number;
            /**
             * Format: uint32
             * @description How many attempts began it.
             */
            attempts: number;
            /** @description When the step began. */
            begun_at: components["schemas"]["Instant"];
            /** @description SHA-256 of the `.wasm` that began it. */
            digest: string | null;
            finished_at: components["schemas"]["Instant"] | null;
            /**
             * Format: uint32
             * @description How many of those ended without a result.
             */
            interrupted: number;
            /**
             * Format: int64
             * @description The fencing token of that attempt.
             */
            lease: number;
            /** @description The name that the handler gave the step, unique within the job. */
            name: string;
            /**
             * Format: uint64
             * @description The size of the stored value in bytes, or `null` if the step hasn't finished.
             */
            size_bytes: number | null;
            /** @description `finished`, `running`, `waiting` or `interrupted`. */
            state: string;
        };
        /** @description What a step has stored. */
        StepValue: {
            name: string;
            /** @description Whether the stored value is longer. */
            truncated: boolean;
            /** @description The first 16 KiB as text, usually JSON. Invalid UTF-8 is replaced. `null` if the step hasn't finished. */
            value: string | null;
        };
        /** @description The steps of a job. */
        StepValues: {
            /** @description In the order in which they first began. */
            steps: components["schemas"]["StepValue"][];
        };
        /** @description The jobs of one type. */
        TypeCounts: {
            /** Format: uint64 */
            dead: number;
            /** Format: uint64 */
            failed: number;
            /** @description Since when the job that waits longest has been due; `null` if none is due. */
            oldest_due: components["schemas"]["Instant"] | null;
            /** Format: uint64 */
            pending: number;
            /** Format: uint64 */
            running: number;
            type: string;
            /** @description Why its due jobs do not run; `null` if they do or none is due. */
            unserved: string | null;
        };
        /** @description A job type: what waits, what it waits for, and how its attempts go. */
        TypeRow: {
            /**
             * Format: uint64
             * @description The number of jobs that have failed permanently.
             */
            dead: number;
            /** @description The newest version of its plugin. */
            digest: string | null;
            /** @description How long attempts ran that completed or failed; `null` if none did. */
            durations: components["schemas"]["Durations"] | null;
            /**
             * Format: double
             * @description The share of attempts that failed, from 0 to 1; `null` if none completed or failed.
             */
            error_rate: number | null;
            /** @description Whether external workers run its jobs. */
            external: boolean;
            /**
             * Format: uint64
             * @description The number of jobs that are waiting for a retry.
             */
            failed: number;
            /**
             * Format: uint32
             * @description The most jobs that all daemons run at once, if the type has such a limit.
             */
            max_running: number | null;
            /** @description Since when the job that waits longest has been due; `null` if none is due. */
            oldest_due: components["schemas"]["Instant"] | null;
            /** @description The pause that keeps its jobs waiting: its own or that of all types. */
            pause: components["schemas"]["Pause"] | null;
            paused_at: components["schemas"]["Instant"] | null;
            /**
             * Format: uint64
             * @description The number of pending jobs.
             */
            pending: number;
            /** @description How many may start in a time, such as `100/1m`, if the type has such a limit. */
            rate: string | null;
            /**
             * Format: uint64
             * @description The number of running jobs, across all daemons.
             */
            running: number;
            /**
             * Format: uint
             * @description How many more jobs the rate lets start now.
             */
            starts_left: number | null;
            /** @description The name of the job type. */
            type: string;
            /** @description Why its due jobs do not run; `null` if they do or none is due. */
            unserved: string | null;
            /** @description The state of that version. */
            version: components["schemas"]["PluginVersionState"] | null;
        };
        /** @description The job types. */
        Types: {
            types: components["schemas"]["TypeRow"][];
        };
        /** @description A version of a plugin. */
        Version: {
            /** @description SHA-256 of the `.wasm`. */
            digest: string;
            /** @description When it entered that state. */
            since: components["schemas"]["Instant"];
            state: components["schemas"]["PluginVersionState"];
        };
        /** @description A signal or other jobs that a handler is waiting for. */
        Wait: {
            /** @description Up to 100 of the unfinished jobs. */
            jobs: components["schemas"]["JobLink"][];
            /**
             * @description What it is waiting for.
             * @enum {string}
             */
            kind: "signal" | "jobs";
            /** @description The name of the step, which is also the name of an awaited signal. */
            name: string;
            /** @description When the wait began. */
            since: components["schemas"]["Instant"];
            /**
             * Format: uint
             * @description How many jobs are awaited; `null` for a signal.
             */
            total: number | null;
            /**
             * Format: uint
             * @description How many of them haven't finished; `null` for a signal.
             */
            unfinished: number | null;
            /** @description When the wait for a signal times out; `null` if it has no timeout, or is a wait for jobs. */
            until: components["schemas"]["Instant"] | null;
        };
        /** @enum {string} */
        WaitingFor: "due" | "scheduled" | "blocked";
        /** @description Why a job doesn't run, as JSON. */
        Why: {
            id: string;
            /** @description The reason for people, and what to do about it. */
            message: string;
            /** @description The reason in a word, for programs. */
            reason: string;
            status: components["schemas"]["JobStatus"];
            type: string;
            /** @description When the reason ends by itself, if that is known. */
            until: components["schemas"]["Instant"] | null;
        };
        /** @description Why an attempt has failed. */
        WorkFailure: {
            /** @description For people, such as a message with a stack trace. */
            error: string;
            lease: components["schemas"]["WorkLease"];
            /** @description Whether the job may run again. Default `true`; `false`: it is dead at once. */
            retry?: boolean | null;
            /**
             * Format: uint64
             * @description When it does, from now. Default: the backoff of its type.
             */
            retry_in_ms?: number | null;
        };
        /** @description A job that is leased to a worker. */
        WorkJob: {
            /**
             * Format: uint32
             * @description The number of this attempt, from 1.
             */
            attempt: number;
            created_at: components["schemas"]["Instant"];
            group_key: string | null;
            id: string;
            /** @description Names this attempt in every report. */
            lease: components["schemas"]["WorkLease"];
            /**
             * Format: uint64
             * @description Without a renewal, the job is lost after this time and runs again.
             */
            lease_ms: number;
            /** Format: uint32 */
            max_attempts: number;
            /** @description The JSON text as it was enqueued. */
            payload: string;
            scheduled_at: components["schemas"]["Instant"];
            tags: {
                [key: string]: string;
            };
            /**
             * Format: uint64
             * @description The attempt ends after this time, renewed or not.
             */
            timeout_ms: number;
            /** @description The trace that the job continues, as W3C Trace Context writes it. */
            traceparent: string | null;
            type: string;
        };
        /** @description The jobs to run now. */
        WorkJobs: {
            jobs: components["schemas"]["WorkJob"][];
        };
        /** @description The outcome of a wait for other jobs. */
        WorkJobsOutcome: {
            /** @description The jobs in the order of `ids`; empty if the job is suspended. */
            jobs: components["schemas"]["FinishedJob"][];
            /** @description Whether the attempt has ended as snoozed. If so, drop the job without a report. */
            suspended: boolean;
        };
        /** @description A wait for other jobs. */
        WorkJobsWait: {
            /** @description Up to 10,000 jobs that a finished step of this job created, or parents whose type is in `read_results`. */
            ids: string[];
            lease: components["schemas"]["WorkLease"];
            /** @description The name of the step, 1 to 128 bytes. */
            name: string;
        };
        /** @description Names a job, an attempt and its worker: `ROW.TOKEN.WORKER`. */
        WorkLease: string;
        /** @description A line. */
        WorkLine: {
            level: components["schemas"]["Level"];
            message: string;
        };
        /** @description New lines for the log of an attempt. */
        WorkLog: {
            lease: components["schemas"]["WorkLease"];
            /** @description Kept up to `max_log` of the type. */
            lines: components["schemas"]["WorkLine"][];
        };
        /** @description How far an attempt is. */
        WorkProgress: {
            lease: components["schemas"]["WorkLease"];
            message?: string | null;
            /**
             * Format: double
             * @description From 0 to 100.
             */
            percent: number;
        };
        /** @description The result of an attempt. */
        WorkResult: {
            /** @description Jobs to add in the same transaction. Needs the role `enqueue` too. */
            enqueue?: components["schemas"]["NewJob"][];
            lease: components["schemas"]["WorkLease"];
            /**
             * @description Any JSON value, kept byte for byte, up to `max_result` of the type. Default `null`.
             * @default null
             */
            result: unknown;
        };
        /** @description Attempts that have succeeded. */
        WorkResults: {
            /** @description At most 1,000. */
            completions: components["schemas"]["Completion"][];
        };
        /** @description The outcome of a wait for a signal. */
        WorkSignalOutcome: {
            /** @description Whether the attempt has ended as snoozed. If so, drop the job without a report. */
            suspended: boolean;
            /** @description The signal's value as JSON text; `null` if the job is suspended or the wait has timed out. */
            value: string | null;
        };
        /** @description A wait for a signal. */
        WorkSignalWait: {
            lease: components["schemas"]["WorkLease"];
            /** @description The name of the signal and of the step, 1 to 128 bytes. */
            name: string;
            /**
             * Format: uint64
             * @description Counted from the first request with this name. Default: wait indefinitely.
             */
            timeout_ms?: number | null;
        };
        /** @description A durable sleep. */
        WorkSleep: {
            /**
             * Format: uint64
             * @description How long to sleep, counted from the first request with this name.
             */
            for_ms: number;
            lease: components["schemas"]["WorkLease"];
            /** @description The name of the step, 1 to 128 bytes. */
            name: string;
        };
        /** @description The outcome of a sleep. */
        WorkSleepOutcome: {
            /** @description Whether the attempt has ended as snoozed. If so, drop the job without a report. */
            suspended: boolean;
        };
        /** @description When a job runs again. */
        WorkSnooze: {
            /**
             * Format: uint64
             * @description From now.
             */
            for_ms: number;
            lease: components["schemas"]["WorkLease"];
        };
        /** @description A step that begins. */
        WorkStep: {
            lease: components["schemas"]["WorkLease"];
            /** @description Unique within the job, 1 to 128 bytes. */
            name: string;
        };
        /** @description The processes that claim jobs under one name. */
        Worker: {
            /** @description Its latest claim or lease renewal. A claim on another daemon is rounded down to the minute. */
            last_seen: components["schemas"]["Instant"];
            name: string;
            /**
             * Format: uint
             * @description The number of jobs that it holds.
             */
            running: number;
            /** @description The job types that it runs. */
            types: string[];
        };
        /** @description The external workers. */
        Workers: {
            /** @description Those that hold a lease or have asked a daemon for jobs in the last three minutes, by name. */
            workers: components["schemas"]["Worker"][];
        };
    };
    responses: never;
    parameters: never;
    requestBodies: never;
    headers: never;
    pathItems: never;
}
export type Attempt = components['schemas']['Attempt'];
export type AttemptOutcome = components['schemas']['AttemptOutcome'];
export type BegunWorkStep = components['schemas']['BegunWorkStep'];
export type Bucket = components['schemas']['Bucket'];
export type CancelledJobs = components['schemas']['CancelledJobs'];
export type Change = components['schemas']['Change'];
export type Changed = components['schemas']['Changed'];
export type ChangedJob = components['schemas']['ChangedJob'];
export type ChangedJobs = components['schemas']['ChangedJobs'];
export type Claim = components['schemas']['Claim'];
export type Completion = components['schemas']['Completion'];
export type CompletionErrors = components['schemas']['CompletionErrors'];
export type Count = components['schemas']['Count'];
export type Daemon = components['schemas']['Daemon'];
export type Daemons = components['schemas']['Daemons'];
export type DeadGroup = components['schemas']['DeadGroup'];
export type DeadGroups = components['schemas']['DeadGroups'];
export type DeletedJobs = components['schemas']['DeletedJobs'];
export type Dependency = components['schemas']['Dependency'];
export type Deployment = components['schemas']['Deployment'];
export type DeploymentKind = components['schemas']['DeploymentKind'];
export type DryRun = components['schemas']['DryRun'];
export type Durations = components['schemas']['Durations'];
export type Edit = components['schemas']['Edit'];
export type EndReason = components['schemas']['EndReason'];
export type EndedLease = components['schemas']['EndedLease'];
export type EnqueuedJob = components['schemas']['EnqueuedJob'];
export type EnqueuedJobs = components['schemas']['EnqueuedJobs'];
export type FinishedJob = components['schemas']['FinishedJob'];
export type FinishedWorkStep = components['schemas']['FinishedWorkStep'];
export type Grants = components['schemas']['Grants'];
export type GroupRetry = components['schemas']['GroupRetry'];
export type History = components['schemas']['History'];
export type Instant = components['schemas']['Instant'];
export type ItemProblem = components['schemas']['ItemProblem'];
export type Job = components['schemas']['Job'];
export type JobDetails = components['schemas']['JobDetails'];
export type JobFilter = components['schemas']['JobFilter'];
export type JobLink = components['schemas']['JobLink'];
export type JobSet = components['schemas']['JobSet'];
export type JobStatus = components['schemas']['JobStatus'];
export type JobSummary = components['schemas']['JobSummary'];
export type Jobs = components['schemas']['Jobs'];
export type Level = components['schemas']['Level'];
export type Limits = components['schemas']['Limits'];
export type LineSource = components['schemas']['LineSource'];
export type LogLine = components['schemas']['LogLine'];
export type Logs = components['schemas']['Logs'];
export type NewJob = components['schemas']['NewJob'];
export type NewSignal = components['schemas']['NewSignal'];
export type OnTrial = components['schemas']['OnTrial'];
export type Pause = components['schemas']['Pause'];
export type PauseOptions = components['schemas']['PauseOptions'];
export type Plugin = components['schemas']['Plugin'];
export type PluginVersionState = components['schemas']['PluginVersionState'];
export type Plugins = components['schemas']['Plugins'];
export type Problem = components['schemas']['Problem'];
export type Progress = components['schemas']['Progress'];
export type Rates = components['schemas']['Rates'];
export type Relative = components['schemas']['Relative'];
export type Released = components['schemas']['Released'];
export type Renewal = components['schemas']['Renewal'];
export type Renewed = components['schemas']['Renewed'];
export type RetriedJobs = components['schemas']['RetriedJobs'];
export type RetryOptions = components['schemas']['RetryOptions'];
export type Schedule = components['schemas']['Schedule'];
export type ScheduleRow = components['schemas']['ScheduleRow'];
export type Schedules = components['schemas']['Schedules'];
export type Selection = components['schemas']['Selection'];
export type SentSignal = components['schemas']['SentSignal'];
export type Session = components['schemas']['Session'];
export type Signal = components['schemas']['Signal'];
export type Status = components['schemas']['Status'];
export type Step = components['schemas']['Step'];
export type StepValue = components['schemas']['StepValue'];
export type StepValues = components['schemas']['StepValues'];
export type TypeCounts = components['schemas']['TypeCounts'];
export type TypeRow = components['schemas']['TypeRow'];
export type Types = components['schemas']['Types'];
export type Version = components['schemas']['Version'];
export type Wait = components['schemas']['Wait'];
export type WaitingFor = components['schemas']['WaitingFor'];
export type Why = components['schemas']['Why'];
export type WorkFailure = components['schemas']['WorkFailure'];
export type WorkJob = components['schemas']['WorkJob'];
export type WorkJobs = components['schemas']['WorkJobs'];
export type WorkJobsOutcome = components['schemas']['WorkJobsOutcome'];
export type WorkJobsWait = components['schemas']['WorkJobsWait'];
export type WorkLease = components['schemas']['WorkLease'];
export type WorkLine = components['schemas']['WorkLine'];
export type WorkLog = components['schemas']['WorkLog'];
export type WorkProgress = components['schemas']['WorkProgress'];
export type WorkResult = components['schemas']['WorkResult'];
export type WorkResults = components['schemas']['WorkResults'];
export type WorkSignalOutcome = components['schemas']['WorkSignalOutcome'];
export type WorkSignalWait = components['schemas']['WorkSignalWait'];
export type WorkSleep = components['schemas']['WorkSleep'];
export type WorkSleepOutcome = components['schemas']['WorkSleepOutcome'];
export type WorkSnooze = components['schemas']['WorkSnooze'];
export type WorkStep = components['schemas']['WorkStep'];
export type Worker = components['schemas']['Worker'];
export type Workers = components['schemas']['Workers'];
export type $defs = Record<string, never>;
export type operations = Record<string, never>;
