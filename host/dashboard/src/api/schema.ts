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
            /**
             * Format: uint64
             * @description The part of `duration_ms` in which the handler computed; `null` if it didn't run in the sandbox, or was lost.
             */
            computed_ms: number | null;
            /**
             * @description Whether the handler was denied a file, a connection or a follow-up job, so that even a completed attempt may
             *     have left work undone. The attempt's log has the details, at the level `denial`.
             */
            denied: boolean;
            /** @description The SHA-256 of the plugin file that ran. */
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
             * @description The fuel that it used; `null` if the type has unlimited fuel.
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
             * @description The handler's peak memory use in bytes, or `null` if it wasn't measured.
             */
            peak_memory_bytes: number | null;
            /** @description When the attempt started. */
            started_at: components["schemas"]["Instant"];
            /**
             * Format: uint64
             * @description The rest of `duration_ms`, in which it waited for I/O, a timer or a free thread; `null` if `computed_ms` is.
             */
            waited_ms: number | null;
            /** @description Whether it ran in an instance that an earlier attempt had used, because its type has `reuse = true`. */
            warm: boolean;
            /** @description The daemon or external worker that ran it; `null` if unknown. */
            worker: string | null;
        };
        /** @enum {string} */
        AttemptOutcome: "completed" | "failed" | "trapped" | "timed_out" | "out_of_fuel" | "out_of_memory" | "cancelled" | "lost" | "snoozed" | "requeued" | "continued" | "stuck";
        /** @description A job that a step waits for or has waited for. */
        AwaitedJob: {
            /** @description The first line of its error, unless it has completed. */
            error: string | null;
            /** @description Its id. */
            id: string;
            /** @description Its current status. */
            status: components["schemas"]["JobStatus"];
            /** @description Its type. */
            type: string;
        };
        /** @description The jobs that a step waits for or has waited for, as they are now. */
        AwaitedJobs: {
            /** @description How many of them have each status, failures first. Deleted jobs aren't counted. */
            counts: components["schemas"]["StatusCount"][];
            /** @description Up to 100 of them, in the same order. */
            listed: components["schemas"]["AwaitedJob"][];
        };
        /** @description The state of a step that the handler has reached. */
        BegunWorkStep: {
            /**
             * Format: uint32
             * @description If the step is `open`, how many earlier tries failed or were interrupted. Their side effects may have happened.
             */
            earlier_tries: number;
            /** @description The stored failure; `null` unless the step has `failed`. */
            failure: components["schemas"]["WorkStepFailure"] | null;
            /** @description `open`: run the step. `finished` or `failed`: use its outcome. `backoff`: wait for that, and then begin again. */
            state: string;
            /** @description The stored value as JSON text; `null` unless the step is `finished`. */
            value: string | null;
        };
        /** @description Queue activity during one interval. */
        Bucket: {
            /**
             * Format: uint64
             * @description The number of attempts that completed.
             */
            completed: number;
            /**
             * Format: uint64
             * @description The number of due jobs: the sum of each type's highest sample.
             */
            depth: number;
            /**
             * Format: uint64
             * @description The number of jobs enqueued.
             */
            enqueued: number;
            /**
             * Format: uint64
             * @description The number of attempts that failed.
             */
            failed: number;
            /**
             * Format: uint64
             * @description The longest time that a due job had been waiting; `null` if no job was due when the queue was sampled.
             */
            oldest_due_ms: number | null;
            /**
             * Format: uint64
             * @description The median run time of attempts that completed or failed; `null` if there were none.
             */
            run_p50_ms: number | null;
            /**
             * Format: uint64
             * @description The 95th percentile of the same run times.
             */
            run_p95_ms: number | null;
            /** @description The start of the interval. */
            time: components["schemas"]["Instant"];
            /**
             * Format: uint64
             * @description The median time that jobs waited before they started; `null` if none started.
             */
            wait_p50_ms: number | null;
            /**
             * Format: uint64
             * @description The 95th percentile of the same wait times.
             */
            wait_p95_ms: number | null;
        };
        /** @description Options for cancelling a job. */
        CancelOptions: {
            /**
             * @description Also cancel the unfinished jobs that its handler has enqueued but isn't waiting for.
             * @default false
             */
            children: boolean;
        };
        /** @description The counts for a bulk cancellation. */
        CancelledJobs: {
            /**
             * Format: uint
             * @description The number of jobs cancelled.
             */
            cancelled: number;
            /**
             * Format: uint
             * @description The number of jobs skipped because they changed after they were selected.
             */
            changed_meanwhile: number;
            /** @description The jobs that match the filter, but weren't selected. Only present if there are any. */
            left?: components["schemas"]["LeftJobs"] | null;
        };
        /** @description A manual change to a job. */
        Change: {
            /** @description `edited`, `retried` or `cancelled`. */
            action: string;
            /** @description A human-readable description of what changed. */
            detail: string;
            /** @description When the change was made. */
            time: components["schemas"]["Instant"];
            /** @description The user and host that made the change, such as `ana@web-1`. */
            who: string;
        };
        /** @description The result of a bulk change or of its dry run. */
        Changed: components["schemas"]["ChangedEach"] | components["schemas"]["DryRun"] | components["schemas"]["ChangedJobs"];
        /** @description What has happened to each of the jobs that were given by id or, after a dry run, what would. */
        ChangedEach: {
            /** @description One entry per id, in the order of the request. */
            jobs: components["schemas"]["JobResult"][];
        };
        /** @description The result of changing one job. */
        ChangedJob: {
            /** @description Why it wasn't changed. */
            error: string | null;
            /** @description The job's id. */
            id: string;
            /** @description Says that a retry runs the job without a parent, or keeps a failed step. Only present if it does. */
            note?: string | null;
            /** @description Its new state, or `deleted`; `null` if it wasn't changed. */
            status: string | null;
            /** @description Its previous state; `null` if it wasn't changed. */
            was: string | null;
        };
        /** @description The result of a bulk change. */
        ChangedJobs: components["schemas"]["RetriedJobs"] | components["schemas"]["CancelledJobs"] | components["schemas"]["DeletedJobs"];
        /** @description A schedule in a stored release. */
        ChangedSchedule: {
            /** @description Whether it was added, changed or removed. */
            action: components["schemas"]["ReleaseAction"];
            /** @description The schedule's name. */
            name: string;
        };
        /** @description A type in a stored release. */
        ChangedType: {
            /** @description Whether it was added, changed or removed. */
            action: components["schemas"]["ReleaseAction"];
            /** @description What differed from the previous version: `code`, `settings.KEY` and `secrets.NAME`. */
            changes: string[];
            /** @description The digest of that version, which its attempts have. */
            digest: string | null;
            /** @description The job type. */
            name: string;
            /**
             * Format: uint64
             * @description The number of the version that the release stored; `null` if it removed the type.
             */
            version: number | null;
        };
        /** @description A worker's request for jobs. */
        Claim: {
            /**
             * Format: uint
             * @description The maximum number of jobs to claim, from 1 to 100. Defaults to 1.
             */
            max?: number | null;
            /** @description The job types that the worker can run, at most 100. */
            types: string[];
            /** @description The worker's display name, such as `web-1`. */
            worker?: string | null;
        };
        /** @description The language of a deployment's code. */
        CodeLanguage: "js" | "ts" | "python" | "wasm";
        /** @description The result of an attempt that has no follow-up jobs. */
        Completion: {
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
            /**
             * @description The names of all steps and waits that the handler has reached in this attempt.
             * @default []
             */
            reached: string[];
            /**
             * @description Any JSON value, stored byte for byte. It is withheld if it exceeds the type's `max_result`. Defaults to `null`.
             * @default null
             */
            result: unknown;
            /**
             * @description Why the worker doesn't send the result, such as `it contains the secret KEY`. The job completes without one.
             * @default null
             */
            withheld: string | null;
        };
        /** @description The outcome of each completion. */
        CompletionErrors: {
            /**
             * @description One entry per completion, in request order: `null` if it was recorded, otherwise the error that
             *     `/v1/work/complete` would have returned.
             */
            errors: (components["schemas"]["Problem"] | null)[];
        };
        /** @description The number of matching jobs. */
        Count: {
            /**
             * Format: uint
             * @description The number of matching jobs, at most 10,000.
             */
            count: number;
            /** @description Whether more jobs may match. Counting stops at 10,000. */
            more: boolean;
        };
        /** @description A running daemon. */
        Daemon: {
            /**
             * Format: uint32
             * @description The number of attempts that it was running at `seen_at`.
             */
            busy: number;
            /** @description When it was paused and stopped claiming jobs; `null` if it isn't paused. */
            paused_at: components["schemas"]["Instant"] | null;
            /**
             * Format: uint32
             * @description Its process id.
             */
            pid: number;
            /** @description When it last reported its status. */
            seen_at: components["schemas"]["Instant"];
            /** @description Why its saved settings aren't in effect. Empty if they all are. */
            settings_problems: components["schemas"]["SettingsProblem"][];
            /**
             * Format: uint32
             * @description The number of attempts that it can run concurrently.
             */
            slots: number;
            /** @description When it started. */
            started_at: components["schemas"]["Instant"];
            /** @description The daemon's name, as it appears in the `worker` column of the jobs that it runs. */
            worker: string;
        };
        /** @description The running daemons. */
        Daemons: {
            /** @description One entry per daemon. */
            daemons: components["schemas"]["Daemon"][];
        };
        /** @description What the attempts of one job type have consumed on one day. An attempt counts on the day on which it ends. */
        DailyUsage: {
            /**
             * Format: uint64
             * @description The number of attempts, with any outcome.
             */
            attempts: number;
            /** @description The date in UTC, such as `2026-12-01`. */
            day: string;
            /**
             * Format: uint64
             * @description The fuel that they used. It is 0 with `fuel = "unlimited"`.
             */
            fuel: number;
            /**
             * Format: double
             * @description Their total duration, which doesn't include attempts that were lost with their daemon.
             */
            run_ms: number;
            /** @description The job type. */
            type: string;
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
            /** @description Identifies the group. To list or retry its jobs over HTTP, pass this as the filter `dead_group`. */
            fingerprint: string;
            /** @description When the earliest job died. */
            first_at: components["schemas"]["Instant"];
            /** @description When the most recent job died. */
            last_at: components["schemas"]["Instant"];
            /** @description The error with each variable part, such as an id, an address or a path, replaced by `…`. */
            pattern: string;
            /** @description The job type. */
            type: string;
        };
        /** @description Dead jobs, grouped by type and error. */
        DeadGroups: {
            /**
             * Format: uint
             * @description The number of jobs in the groups. Only the newest 10,000 dead jobs are grouped.
             */
            counted: number;
            /** @description The groups, starting with the one whose latest job died most recently. */
            groups: components["schemas"]["DeadGroup"][];
            /** @description Whether there are more dead jobs than were grouped. */
            more: boolean;
        };
        /** @description The counts for a bulk deletion. */
        DeletedJobs: {
            /**
             * Format: uint
             * @description The number of jobs skipped because they changed after they were selected.
             */
            changed_meanwhile: number;
            /**
             * Format: uint
             * @description The number of jobs deleted.
             */
            deleted: number;
            /**
             * Format: uint
             * @description The number of jobs kept because something still refers to them.
             */
            kept: number;
            /** @description The jobs that match the filter, but weren't selected. Only present if there are any. */
            left?: components["schemas"]["LeftJobs"] | null;
            /** @description The reasons why they were kept. Only present if any were. */
            obstacles?: string[];
        };
        /** @enum {string} */
        Dependency: "waiting" | "broken" | "waived" | "met";
        /** @description The result of a deployment. */
        DeployResult: {
            /**
             * @description What differs from the previous version: `code`, `settings.KEY` and `secrets.NAME`. If it is empty, no new
             *     version was needed.
             */
            changes: string[];
            /**
             * Format: uint64
             * @description The size of the code.
             */
            code_bytes: number;
            /** @description The SHA-256 of the code; `null` for an external type. */
            code_sha256: string | null;
            /** @description When it was deployed. */
            deployed_at: components["schemas"]["Instant"];
            /** @description The token and the address that deployed it. Empty after a dry run. */
            deployed_by: string;
            /**
             * @description Identifies the code, the settings and the secrets together. It is also the `ETag`, and the `digest` of the
             *     version's attempts.
             */
            digest: string;
            /** @description The language of the code; `null` for an external type. */
            language: components["schemas"]["CodeLanguage"] | null;
            /** @description The names of the secrets. Their values can't be read. */
            secrets: string[];
            /** @description The settings as they were deployed; `null` if what is stored isn't a JSON object. */
            settings: {
                [key: string]: unknown;
            } | null;
            /** @description The job type. */
            type: string;
            /**
             * Format: uint64
             * @description The number of the version, counted from 1.
             */
            version: number;
        };
        /** @description The newest version of a job type, with its script. */
        DeployedSource: {
            /**
             * Format: uint64
             * @description The size of the code.
             */
            code_bytes: number;
            /** @description The SHA-256 of the code; `null` for an external type. */
            code_sha256: string | null;
            /** @description When it was deployed. */
            deployed_at: components["schemas"]["Instant"];
            /** @description The token and the address that deployed it. Empty after a dry run. */
            deployed_by: string;
            /**
             * @description Identifies the code, the settings and the secrets together. It is also the `ETag`, and the `digest` of the
             *     version's attempts.
             */
            digest: string;
            /** @description The language of the code; `null` for an external type. */
            language: components["schemas"]["CodeLanguage"] | null;
            /** @description The names of the secrets. Their values can't be read. */
            secrets: string[];
            /** @description The settings as they were deployed; `null` if what is stored isn't a JSON object. */
            settings: {
                [key: string]: unknown;
            } | null;
            /** @description The script; `null` if the code isn't text, or is larger than 1 MiB. */
            source: string | null;
            /** @description The job type. */
            type: string;
            /**
             * Format: uint64
             * @description The number of the version, counted from 1.
             */
            version: number;
        };
        /** @description The newest version of a deployed job type, in a list. */
        DeployedType: {
            /**
             * @description Identifies the code, the settings and the secrets together. It is also the `ETag`, and the `digest` of the
             *     version's attempts.
             */
            digest: string;
            /** @description The job type. */
            type: string;
            /**
             * Format: uint64
             * @description The number of the version, counted from 1.
             */
            version: number;
        };
        /** @description The deployed job types, sorted by name. */
        DeployedTypes: {
            /** @description The newest version of each type. */
            deployments: components["schemas"]["DeployedType"][];
        };
        /** @description One version of a deployed job type. */
        DeployedVersion: {
            /**
             * Format: uint64
             * @description The size of the code.
             */
            code_bytes: number;
            /** @description The SHA-256 of the code; `null` for an external type. */
            code_sha256: string | null;
            /** @description When it was deployed. */
            deployed_at: components["schemas"]["Instant"];
            /** @description The token and the address that deployed it. Empty after a dry run. */
            deployed_by: string;
            /**
             * @description Identifies the code, the settings and the secrets together. It is also the `ETag`, and the `digest` of the
             *     version's attempts.
             */
            digest: string;
            /** @description The language of the code; `null` for an external type. */
            language: components["schemas"]["CodeLanguage"] | null;
            /** @description The names of the secrets. Their values can't be read. */
            secrets: string[];
            /** @description The settings as they were deployed; `null` if what is stored isn't a JSON object. */
            settings: {
                [key: string]: unknown;
            } | null;
            /** @description The job type. */
            type: string;
            /**
             * Format: uint64
             * @description The number of the version, counted from 1.
             */
            version: number;
        };
        /** @description The stored versions of a job type. */
        DeployedVersions: {
            /** @description The latest ten, newest first. */
            versions: components["schemas"]["DeployedVersion"][];
        };
        /** @description A version of a type's handler that went into service. */
        Deployment: {
            /** @description The digest of the version. */
            digest: string;
            /** @description When it happened. */
            time: components["schemas"]["Instant"];
            /** @description The job type. */
            type: string;
        };
        /** @description The jobs that a change would apply to. */
        DryRun: {
            /** @description Always `true`. */
            dry_run: boolean;
            /** @description The ids of the first ten matching jobs. */
            first: string[];
            /** @description Says that the filter's `type` is unknown. Only present if no job matches. */
            hint?: string | null;
            /** @description The jobs that match the filter, but weren't selected. Only present if there are any. */
            left?: components["schemas"]["LeftJobs"] | null;
            /**
             * Format: uint
             * @description The number of matching jobs.
             */
            matched: number;
            /**
             * @description All of the jobs, in sets of 5,000. Pass one after the other as `only`, to keep each request short. Only present
             *     with `split`, and if any job matches.
             */
            parts?: components["schemas"]["JobSet"][];
            /** @description Pass this as `only` to restrict the change to these jobs. `null` if more than 100,000 match. */
            selection: components["schemas"]["JobSet"] | null;
        };
        /** @description Run time percentiles. */
        Durations: {
            /**
             * Format: uint64
             * @description The median.
             */
            p50_ms: number;
            /**
             * Format: uint64
             * @description The 95th percentile.
             */
            p95_ms: number;
            /**
             * Format: uint64
             * @description The 99th percentile.
             */
            p99_ms: number;
        };
        /** @description New values for a job. Omitted fields are left unchanged. */
        Edit: {
            /** @description The earliest start time: an RFC 3339 timestamp, or a local time such as `2026-12-01 03:00`. */
            at?: string | null;
            /** @description The job's group. Groups are served round-robin, and the jobs in a group share its limits. */
            group?: string | null;
            /**
             * @description The delay from now until the earliest start, such as `10s` or `2h`. `0s` makes the job due immediately,
             *     which ends a sleep.
             */
            in?: string | null;
            /**
             * Format: uint32
             * @description The maximum number of attempts. The job gets at least one more, even if it has already reached this number.
             */
            max_attempts?: number | null;
            /**
             * @description Any JSON value. Finished steps keep their results. A different payload deletes the job's signals, and is refused
             *     once the handler has received one.
             */
            payload?: unknown;
            /**
             * Format: int16
             * @description Jobs with a higher priority are claimed first.
             */
            priority?: number | null;
            /** @description The timeout for each attempt, such as `30s`. */
            timeout?: string | null;
        };
        /**
         * @description Why a lease has ended.
         * @enum {string}
         */
        EndReason: "cancelled" | "timed_out" | "lost";
        /** @description A lease that has ended. */
        EndedLease: {
            /** @description The lease, as it was sent in the request. */
            lease: components["schemas"]["WorkLease"];
            /** @description Why it ended. */
            reason: components["schemas"]["EndReason"];
        };
        /** @description The result of enqueueing a job. */
        EnqueuedJob: {
            /** @description Whether a new job was added. */
            added: boolean;
            /** @description The id of the new job, or of the existing job that holds its unique key. */
            id: string;
            /** @description What may surprise the caller about how the job will run. Only present with `notes=true`, and if there is any. */
            notes?: string[];
            /** @description Whether the job that holds the key was updated with the new payload and due time. */
            replaced: boolean;
        };
        /** @description The results of a bulk enqueue, in request order. */
        EnqueuedJobs: {
            /** @description One result per job. */
            jobs: components["schemas"]["EnqueuedJob"][];
        };
        /** @description A try of a step that has failed. It can have at most one of `fatal`, `retry_in_ms` and `snooze_ms`. */
        FailedWorkStep: {
            /** @description The error. */
            failure: components["schemas"]["WorkStepFailure"];
            /**
             * @description Whether the failure is final even if the step has tries left. Defaults to `false`.
             * @default false
             */
            fatal: boolean;
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
            /** @description The name of a step that this attempt has begun. */
            name: string;
            /**
             * Format: uint64
             * @description The delay before the next try. Defaults to the type's backoff.
             */
            retry_in_ms?: number | null;
            /**
             * Format: uint64
             * @description Like `retry_in_ms`, but this try isn't counted.
             */
            snooze_ms?: number | null;
            /**
             * Format: uint32
             * @description How often the step may fail. Defaults to the job's `max_attempts`.
             */
            tries?: number | null;
        };
        /** @description How an awaited job ended. */
        FinishedJob: {
            /** @description Why the job is dead or cancelled, if that is known. */
            error: string | null;
            /** @description The job's id. */
            id: string;
            /** @description The result as JSON text; `null` if the job didn't complete or its result is empty or `null`. */
            result: string | null;
            /** @description `completed`, `dead` or `cancelled`. */
            status: components["schemas"]["JobStatus"];
        };
        /** @description The result of a finished step. */
        FinishedWorkStep: {
            /** @description Jobs to enqueue in the same transaction. Also requires the `enqueue` role. */
            enqueue?: components["schemas"]["NewJob"][];
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
            /** @description The name of a step that this attempt has begun. */
            name: string;
            /**
             * @description The names of all steps and waits that the handler has reached in this attempt.
             * @default []
             */
            reached: string[];
            /**
             * @description Any JSON value, at most 512 KiB. Defaults to `null`.
             * @default null
             */
            value: unknown;
        };
        /** @description The first of several waits. */
        FirstWorkWait: {
            /**
             * Format: uint
             * @description The position in `waits` of the wait that was over first; `null` if none is over.
             */
            index: number | null;
            /** @description The jobs in the order of `ids`, if that wait is for jobs. */
            jobs: components["schemas"]["FinishedJob"][];
            /**
             * Format: uint64
             * @description When to poll again; `null` if a wait is over or the job was suspended.
             */
            poll_in_ms: number | null;
            /**
             * @description Whether the job was suspended, which ends the attempt as snoozed or continued. If so, stop working on the job and don't
             *     report a result.
             */
            suspended: boolean;
            /** @description The signal's value as JSON text; `null` if that wait has timed out, or isn't for a signal. */
            value: string | null;
        };
        /** @description The resources that a plugin may access. */
        Grants: {
            /** @description Its directories, as the handler sees them. Those that it can't write to end in `(read-only)`. */
            dirs: string[];
            /** @description The job types that it may enqueue. */
            enqueue: string[];
            /** @description The names of its environment variables. */
            env: string[];
            /** @description The origins that it may send requests to. */
            http: string[];
            /** @description The types of parent jobs whose results it may read. */
            read_results: string[];
            /** @description The names of its secrets. */
            secrets: string[];
            /** @description The hosts and ports that it may open TCP connections to. */
            tcp: string[];
        };
        /** @description The state of a handler's file in one daemon. */
        HandlerFile: {
            /** @description The SHA-256 of the version in service, which is an older one unless the state is `serving`. */
            digest: string | null;
            /** @description The file name in the plugin directory. */
            file: string;
            /** @description Why the file isn't in service. */
            reason: string | null;
            /** @description `compiling`, `serving`, `held`, `refused`, `broken` or `missing`. */
            state: string;
            /** @description The job type. */
            type: string;
        };
        /** @description Queue activity over a time range. */
        History: {
            /** @description One bucket per `step_ms`, oldest first. The last one is still in progress. */
            buckets: components["schemas"]["Bucket"][];
            /** @description The latest 100 deployments in this range, oldest first. */
            deployments: components["schemas"]["Deployment"][];
            /** @description The start of the first bucket. */
            from: components["schemas"]["Instant"];
            /**
             * Format: uint64
             * @description The length of each bucket.
             */
            step_ms: number;
            /** @description The end of the last bucket. */
            to: components["schemas"]["Instant"];
        };
        /**
         * Format: date-time
         * @description RFC 3339 in UTC, with milliseconds.
         */
        Instant: string;
        /** @description The error for one job in a bulk request. */
        ItemProblem: {
            /** @description A human-readable description of the error. */
            detail: string;
            /**
             * Format: uint
             * @description The job's position in the request, starting at 0.
             */
            index: number;
        };
        /** @description A job with its payload and result. */
        Job: {
            /**
             * Format: uint32
             * @description The number of attempts that have ended.
             */
            attempts: number;
            /** @description When the job finished. */
            completed_at: components["schemas"]["Instant"] | null;
            /** @description When the job was enqueued. */
            created_at: components["schemas"]["Instant"];
            /** @description The id of the job whose handler enqueued it. That job may have been deleted since. */
            enqueued_by: string | null;
            /** @description The error of the latest failed attempt, or why a completed job has no result. Lists show only its first line. */
            error: string | null;
            /** @description The job's group; `null` if it has none. */
            group_key: string | null;
            /** @description The job's id. */
            id: string;
            /**
             * Format: int64
             * @description The fencing token of the latest attempt.
             */
            lease: number;
            /** @description When the current lease expires, unless it is renewed. */
            lease_until: components["schemas"]["Instant"] | null;
            /**
             * Format: uint32
             * @description The maximum number of attempts; `null` if the type's setting applies.
             */
            max_attempts: number | null;
            /** @description The payload as JSON text, exactly as it was enqueued. */
            payload: string;
            /**
             * Format: int16
             * @description Jobs with a higher priority are claimed first.
             */
            priority: number;
            /** @description The progress that the latest attempt reported. */
            progress: components["schemas"]["Progress"] | null;
            /** @description The result, exactly as the handler returned it. A result that can't be stored is withheld, and `error` says so. */
            result: string | null;
            /** @description When the job is or was due. */
            scheduled_at: components["schemas"]["Instant"];
            /** @description The deadline for starting the first attempt. */
            start_by: components["schemas"]["Instant"] | null;
            /** @description When the latest attempt started. */
            started_at: components["schemas"]["Instant"] | null;
            /** @description The job's current state. */
            status: components["schemas"]["JobStatus"];
            /** @description The job's tags, as name-value pairs. */
            tags: {
                [key: string]: string;
            };
            /**
             * Format: uint64
             * @description The timeout for each attempt; `null` if the type's setting applies.
             */
            timeout_ms: number | null;
            /** @description The trace that the job continues, in W3C Trace Context format. */
            traceparent: string | null;
            /** @description The job type. */
            type: string;
            /** @description The job's unique key; `null` if it has none. */
            unique_key: string | null;
            /** @description The job holds its unique key until this time, even if it completes earlier. */
            unique_until: components["schemas"]["Instant"] | null;
            /** @description What the job is waiting for; `null` unless it is pending or failed. */
            waiting: components["schemas"]["WaitingFor"] | null;
            /** @description The daemon or external worker that ran the latest attempt. */
            worker: string | null;
        };
        /** @description A job with its history and related jobs. */
        JobDetails: {
            /**
             * Format: uint32
             * @description The number of its last attempt, by its own `max_attempts` or else its type's.
             */
            attempt_limit: number;
            /**
             * Format: uint32
             * @description The number of attempts that have ended.
             */
            attempts: number;
            /** @description The last 100 attempts that have ended, oldest first. */
            attempts_log: components["schemas"]["Attempt"][];
            /** @description The last 100 manual changes, oldest first. */
            changes: components["schemas"]["Change"][];
            /** @description The first 100 jobs that wait for it. */
            children: components["schemas"]["Relative"][];
            /** @description When the job finished. */
            completed_at: components["schemas"]["Instant"] | null;
            /** @description When the job was enqueued. */
            created_at: components["schemas"]["Instant"];
            /** @description The id of the job whose handler enqueued it. That job may have been deleted since. */
            enqueued_by: string | null;
            /** @description The error of the latest failed attempt, or why a completed job has no result. Lists show only its first line. */
            error: string | null;
            /** @description The last 100 jobs that its handler enqueued, oldest first. */
            follow_ups: components["schemas"]["JobLink"][];
            /** @description The job's group; `null` if it has none. */
            group_key: string | null;
            /** @description The job's id. */
            id: string;
            /**
             * Format: int64
             * @description The fencing token of the latest attempt.
             */
            lease: number;
            /** @description When the current lease expires, unless it is renewed. */
            lease_until: components["schemas"]["Instant"] | null;
            /**
             * Format: uint32
             * @description The maximum number of attempts; `null` if the type's setting applies.
             */
            max_attempts: number | null;
            /** @description The rest of what its handler is waiting for. */
            other_waits: components["schemas"]["Wait"][];
            /** @description The first 100 jobs that it waits for. */
            parents: components["schemas"]["Relative"][];
            /** @description The payload as JSON text, exactly as it was enqueued. */
            payload: string;
            /**
             * Format: int16
             * @description Jobs with a higher priority are claimed first.
             */
            priority: number;
            /** @description The progress that the latest attempt reported. */
            progress: components["schemas"]["Progress"] | null;
            /** @description The result, exactly as the handler returned it. A result that can't be stored is withheld, and `error` says so. */
            result: string | null;
            /** @description When the job is or was due. */
            scheduled_at: components["schemas"]["Instant"];
            /** @description The signals that it has received, oldest first. */
            signals: components["schemas"]["Signal"][];
            /** @description The deadline for starting the first attempt. */
            start_by: components["schemas"]["Instant"] | null;
            /** @description When the latest attempt started. */
            started_at: components["schemas"]["Instant"] | null;
            /** @description The job's current state. */
            status: components["schemas"]["JobStatus"];
            /** @description Its steps, in the order in which they first began. */
            steps: components["schemas"]["Step"][];
            /**
             * Format: uint32
             * @description The number of crashes of a daemon or worker that it is suspected of; `null` unless it is a suspect.
             */
            suspected_crashes: number | null;
            /** @description The job's tags, as name-value pairs. */
            tags: {
                [key: string]: string;
            };
            /**
             * Format: uint64
             * @description The timeout for each attempt; `null` if the type's setting applies.
             */
            timeout_ms: number | null;
            /** @description The trace that the job continues, in W3C Trace Context format. */
            traceparent: string | null;
            /** @description The job type. */
            type: string;
            /**
             * Format: uint64
             * @description The timeout for each attempt of its type.
             */
            type_timeout_ms: number;
            /** @description The job's unique key; `null` if it has none. */
            unique_key: string | null;
            /** @description The job holds its unique key until this time, even if it completes earlier. */
            unique_until: components["schemas"]["Instant"] | null;
            /**
             * @description What its handler is waiting for; `null` unless it is suspended. Of several waits, this is the first for a signal
             *     or for jobs, or else the sleep that ends first. `steps` has them all.
             */
            wait: components["schemas"]["Wait"] | null;
            /** @description What the job is waiting for; `null` unless it is pending or failed. */
            waiting: components["schemas"]["WaitingFor"] | null;
            /** @description The daemon or external worker that ran the latest attempt. */
            worker: string | null;
        };
        /** @description Selects jobs. A job must match every field that is set. */
        JobFilter: {
            /**
             * @description The timestamp that `since` and `until` apply to: `created`, `started` or `ended`.
             * @default null
             */
            by: string | null;
            /**
             * @description Only jobs in the group of dead jobs with this fingerprint.
             * @default null
             */
            dead_group: string | null;
            /**
             * @description Only jobs that ran on this handler version, given as the SHA-256 of its file or a prefix of it.
             * @default null
             */
            digest: string | null;
            /**
             * @description Only jobs that were enqueued by the handler of the job with this full id.
             * @default null
             */
            enqueued_by: string | null;
            /**
             * @description Only jobs whose latest error contains this text, ignoring case.
             * @default null
             */
            error: string | null;
            /**
             * @description Only jobs in this group.
             * @default null
             */
            group: string | null;
            /**
             * @description Only jobs whose id starts with this text.
             * @default null
             */
            id: string | null;
            /**
             * @description Only jobs with this unique key, whether or not they still hold it.
             * @default null
             */
            key: string | null;
            /**
             * @description Only jobs whose id, payload, unique key, group, error or tags (as `name=value`) contain this text, ignoring
             *     ASCII case.
             * @default null
             */
            search: string | null;
            /**
             * @description The start of the time range, inclusive: an RFC 3339 timestamp, or a duration before now such as `2h`.
             * @default null
             */
            since: string | null;
            /**
             * @description Only jobs in one of these states. As a query parameter, separate them with commas. On their own, `suspended` and
             *     `stuck` select the pending or failed jobs that are waiting for that.
             * @default []
             */
            status: string[];
            /**
             * @description Only jobs with all of these tags. As a query parameter, write `name=value` and repeat it for each tag.
             * @default {}
             */
            tag: {
                [key: string]: string;
            };
            /**
             * @description Only jobs of this type.
             * @default null
             */
            type: string | null;
            /**
             * @description The end of the time range, exclusive, in the same format as `since`.
             * @default null
             */
            until: string | null;
            /**
             * @description Only pending or failed jobs that are waiting for a worker (`due`), their scheduled time (`scheduled`), their
             *     parents (`blocked`), a signal, other jobs or a sleep in their handler (`suspended`), or code that fits their
             *     history (`stuck`).
             * @default null
             */
            waiting: string | null;
        };
        /** @description A reference to another job. */
        JobLink: {
            /** @description Its id. */
            id: string;
            /** @description Its current status. */
            status: components["schemas"]["JobStatus"];
            /** @description Its type. */
            type: string;
        };
        /** @description Why one job of a request wasn't changed. */
        JobRefusal: {
            /** @description A human-readable description of the error. */
            detail: string;
            /** @description How to fix the error, if that is known. */
            hint: string | null;
            /**
             * Format: uint16
             * @description The HTTP status that a request for this job alone would have had.
             */
            status: number;
        };
        /** @description What has happened to one job. */
        JobResult: {
            /** @description The job's full id or, if there is no such job, the id in the request. */
            id: string;
            /** @description Says that a retry runs the job without a parent, or keeps a failed step; otherwise `null`. */
            note: string | null;
            /** @description Why it wasn't changed; `null` if it was. */
            refusal: components["schemas"]["JobRefusal"] | null;
            /** @description Its previous state; `null` if it wasn't changed. */
            was: components["schemas"]["JobStatus"] | null;
        };
        /** @description An opaque string that identifies a set of jobs. */
        JobSet: string;
        /** @enum {string} */
        JobStatus: "pending" | "running" | "completed" | "failed" | "dead" | "cancelled";
        /** @description A job in a list. */
        JobSummary: {
            /**
             * Format: uint32
             * @description The number of attempts that have ended.
             */
            attempts: number;
            /** @description When the job finished. */
            completed_at: components["schemas"]["Instant"] | null;
            /** @description When the job was enqueued. */
            created_at: components["schemas"]["Instant"];
            /** @description The id of the job whose handler enqueued it. That job may have been deleted since. */
            enqueued_by: string | null;
            /** @description The error of the latest failed attempt, or why a completed job has no result. Lists show only its first line. */
            error: string | null;
            /** @description The job's group; `null` if it has none. */
            group_key: string | null;
            /** @description The job's id. */
            id: string;
            /**
             * Format: int64
             * @description The fencing token of the latest attempt.
             */
            lease: number;
            /** @description When the current lease expires, unless it is renewed. */
            lease_until: components["schemas"]["Instant"] | null;
            /**
             * Format: uint32
             * @description The maximum number of attempts; `null` if the type's setting applies.
             */
            max_attempts: number | null;
            /** @description What the job's own fields don't show. Only present with `include=outlook`. */
            outlook?: components["schemas"]["Outlook"] | null;
            /** @description The payload as JSON text. Only present with `include=contents`. */
            payload?: string | null;
            /** @description The first 200 characters of the payload on one line, ending in `…` if there are more. */
            payload_preview: string;
            /**
             * Format: int16
             * @description Jobs with a higher priority are claimed first.
             */
            priority: number;
            /** @description The progress that the latest attempt reported. */
            progress: components["schemas"]["Progress"] | null;
            /** @description The result. Only present with `include=contents`, and if the job has one. */
            result?: string | null;
            /** @description When the job is or was due. */
            scheduled_at: components["schemas"]["Instant"];
            /** @description The deadline for starting the first attempt. */
            start_by: components["schemas"]["Instant"] | null;
            /** @description When the latest attempt started. */
            started_at: components["schemas"]["Instant"] | null;
            /** @description The job's current state. */
            status: components["schemas"]["JobStatus"];
            /** @description The job's tags, as name-value pairs. */
            tags: {
                [key: string]: string;
            };
            /**
             * Format: uint64
             * @description The timeout for each attempt; `null` if the type's setting applies.
             */
            timeout_ms: number | null;
            /** @description The trace that the job continues, in W3C Trace Context format. */
            traceparent: string | null;
            /** @description The job type. */
            type: string;
            /** @description The job's unique key; `null` if it has none. */
            unique_key: string | null;
            /** @description The job holds its unique key until this time, even if it completes earlier. */
            unique_until: components["schemas"]["Instant"] | null;
            /** @description What the job is waiting for; `null` unless it is pending or failed. */
            waiting: components["schemas"]["WaitingFor"] | null;
            /** @description The daemon or external worker that ran the latest attempt. */
            worker: string | null;
        };
        /** @description A page of jobs. */
        Jobs: {
            /** @description Says that the filter's `type` is unknown. Only present if no job matches. */
            hint?: string | null;
            /** @description The matching jobs. A slow search can return fewer than `limit` even though there is a next page. */
            jobs: components["schemas"]["JobSummary"][];
            /** @description The `cursor` for the next page; `null` on the last page. */
            next: string | null;
            /**
             * Format: uint
             * @description The number of characters that identify each of these jobs whose id is a UUID, from 13 to 36. Only present with
             *     `include=prefix`, and if the token may abbreviate ids.
             */
            prefix_length?: number | null;
            /**
             * Format: uint
             * @description The number of jobs that this request scanned; 0 if the filter only uses status and type, or the token is
             *     limited.
             */
            searched: number;
            /** @description How far the search got before it timed out, as a value of the sort column; otherwise `null`. */
            searched_to: components["schemas"]["Instant"] | null;
        };
        /** @enum {string} */
        KindOfWait: "sleep" | "signal" | "jobs" | "backoff";
        /** @description The jobs that match the filter of a bulk change, but weren't selected. */
        LeftJobs: {
            /**
             * @description Their number in each state that a filter without a `status` doesn't select: `failed` and `cancelled` for a retry,
             *     and the unfinished states for a deletion.
             */
            other_states: {
                [key: string]: number;
            };
            /**
             * Format: uint
             * @description The number beyond the `limit`.
             */
            over_limit: number;
        };
        /**
         * @description The severity of a log line.
         * @enum {string}
         */
        Level: "debug" | "info" | "warn" | "error";
        /** @description The job types that have ended an attempt in the last 24 hours. */
        LimitReport: {
            /** @description One entry per job type, sorted by name. Statistics are kept for at most 200 types. */
            types: components["schemas"]["TypeLimitUse"][];
        };
        /** @description How close attempts came to one limit. */
        LimitUse: {
            /**
             * Format: uint64
             * @description The number of attempts that the limit has ended.
             */
            exceeded: number;
            /**
             * Format: uint64
             * @description The type's current limit. Earlier attempts may have had another, and a job can have its own timeout.
             */
            limit: number;
            /**
             * Format: uint64
             * @description The most that one attempt used.
             */
            peak: number;
        };
        /** @description The resource limits of an attempt, and the maximum number of attempts. */
        Limits: {
            /**
             * Format: uint32
             * @description The maximum number of concurrent attempts per daemon; `null` if the type gets the default share of the slots.
             */
            concurrency: number | null;
            /**
             * Format: uint64
             * @description The fuel limit; `null` if it is unlimited.
             */
            fuel: number | null;
            /**
             * Format: uint32
             * @description The maximum number of attempts per job.
             */
            max_attempts: number;
            /**
             * Format: uint
             * @description The memory limit for each attempt.
             */
            memory_bytes: number;
            /**
             * Format: uint64
             * @description The timeout for each attempt.
             */
            timeout_ms: number;
        };
        /** @enum {string} */
        LineSource: "log" | "stdout" | "stderr";
        /** @description A line in a job's log. */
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
            /** @description `debug`, `info`, `warn`, `error`, or `denial` for what the sandbox denied; `null` for stdout and stderr. */
            level: string | null;
            /** @description The text of the line. */
            message: string;
            /** @description Where the line came from. */
            source: components["schemas"]["LineSource"];
            /** @description When the line was written. */
            time: components["schemas"]["Instant"];
        };
        /** @description A page of a job's log. */
        Logs: {
            /** @description The lines, oldest first. A page ends soon after 10,000 lines. */
            lines: components["schemas"]["LogLine"][];
            /** @description Whether more lines are stored already. */
            more: boolean;
            /** @description The `after` value for the next request. */
            next: string;
        };
        /** @description What happened in the last minute. The store counts in periods of 15 seconds, and the current one is left out. */
        Minute: {
            /**
             * Format: uint64
             * @description The number of attempts that completed.
             */
            completed: number;
            /**
             * Format: uint64
             * @description The number of jobs enqueued.
             */
            enqueued: number;
            /**
             * Format: uint64
             * @description The number of attempts that failed.
             */
            failed: number;
            /**
             * Format: uint64
             * @description The 95th percentile of the run times; `null` if no attempt completed or failed.
             */
            run_p95_ms: number | null;
            /**
             * Format: uint64
             * @description The 95th percentile of the time that jobs waited before they started; `null` if none started.
             */
            wait_p95_ms: number | null;
        };
        /** @description A handler to deploy, with its settings and secrets. */
        NewDeployment: {
            /**
             * @description The SHA-256 of code that is in the release's `code`, or that one of the token's types has stored. Code is shared
             *     only within one tenant, or among the types that aren't a tenant's.
             */
            code_sha256?: string | null;
            /** @description The language of the code. Omit it for an external type, whose `settings` have `"handler": "external"`. */
            language?: components["schemas"]["CodeLanguage"] | null;
            /**
             * @description The value of each secret, or `true` to keep its deployed value. Secrets that aren't listed are removed. If this
             *     field is omitted, all secrets are kept.
             */
            secrets?: {
                [key: string]: unknown;
            } | null;
            /**
             * @description The keys of `[jobs.NAME]`, such as `{"timeout": "5s"}`. They replace all previous settings, and an omitted key
             *     has its default, capped by the ceiling. An omitted grant is the ceiling's, except for `dirs`. A request that
             *     omits both this field and the code keeps the deployed settings.
             */
            settings?: {
                [key: string]: unknown;
            } | null;
            /** @description The script. Give this, `source_base64` or `code_sha256`, or none of them to keep the deployed code. */
            source?: string | null;
            /** @description The file in standard Base64, for code that isn't text. */
            source_base64?: string | null;
        };
        /** @description A job to be enqueued. */
        NewJob: {
            /**
             * @description Start after these jobs have completed. If any of them dies or is cancelled, this job is cancelled.
             * @default []
             */
            after: string[];
            /**
             * @description Start after these jobs have finished, whatever their outcome.
             * @default []
             */
            after_settled: string[];
            /** @description The earliest start time: an RFC 3339 timestamp, or a local time such as `2026-12-01 03:00`. */
            at?: string | null;
            /** @description The job's group. A type's groups are served round-robin, and the jobs in a group share its `per_group` limits. */
            group?: string | null;
            /** @description The job's id, a new lowercase UUID. Only accepted for an external worker's follow-up jobs. Generated by default. */
            id?: string | null;
            /** @description The delay from now until the earliest start, such as `10s` or `2h`. */
            in?: string | null;
            /** @description A unique key. If an unfinished job of the same type holds it, no job is added. */
            key?: string | null;
            /**
             * Format: uint32
             * @description The maximum number of attempts. Defaults to the type's setting.
             */
            max_attempts?: number | null;
            /** @description With `replace`, postpone the job by at most this long after it was first enqueued. */
            max_wait?: string | null;
            /** @description The handler's input: any JSON value, stored byte for byte. Defaults to `{}`. */
            payload?: unknown;
            /**
             * Format: int16
             * @description Jobs with a higher priority are claimed first. Defaults to the type's setting.
             */
            priority?: number | null;
            /** @description In a bulk request, a name that later jobs can use in `after` and `after_settled` to refer to this one. */
            ref?: string | null;
            /**
             * @description If a waiting job holds the key, replace it. If a running job holds it, run after that job ends.
             * @default false
             */
            replace: boolean;
            /** @description Cancel the job if its first attempt hasn't started this long after it is due. Defaults to the type's setting. */
            start_within?: string | null;
            /**
             * @description Name-value pairs that you can filter jobs by.
             * @default {}
             */
            tags: {
                [key: string]: string;
            };
            /** @description The timeout for each attempt, such as `30s`. Defaults to the type's setting. */
            timeout?: string | null;
            /** @description The trace that the job continues, in W3C Trace Context format. */
            traceparent?: string | null;
            /** @description The job type. */
            type: string;
            /** @description Hold the key for this long, even if the job completes earlier. */
            unique_for?: string | null;
        };
        /**
         * @description Types and schedules to store together. Those that it doesn't mention stay as they are, unless `whole_project`
         *     is set.
         */
        NewRelease: {
            /**
             * @description Files in standard Base64, which types refer to with `code_sha256`. Send the release without them first: if code
             *     is needed, the error `missing_code` lists its digests.
             * @default []
             */
            code: string[];
            /**
             * @description Up to 1,000 schedules, by name.
             * @default {}
             */
            schedules: {
                [key: string]: components["schemas"]["NewSchedule"];
            };
            /**
             * @description Up to 1,000 types, by name.
             * @default {}
             */
            types: {
                [key: string]: components["schemas"]["NewDeployment"];
            };
            /**
             * @description Whether this is everything that a project has. If so, the schedules that earlier releases of its types have set
             *     are removed unless it has them too, and each type that a grant names must exist.
             * @default false
             */
            whole_project: boolean;
        };
        /** @description What a schedule enqueues, and when. */
        NewSchedule: {
            /** @description A cron expression, such as `0 3 * * *`. Give either this or `every`. */
            cron?: string | null;
            /** @description An interval, such as `15m`. */
            every?: string | null;
            /** @description The maximum random delay of each job, such as `30s`. */
            jitter?: string | null;
            /** @description Which missed occurrences are enqueued: `last` (the default), `all`, or none with `skip`. */
            missed?: string | null;
            /** @description Whether a job is enqueued while an earlier one is unfinished: `allow` (the default) or `skip`. */
            overlap?: string | null;
            /** @description The payload of its jobs: any JSON value of up to 16 KiB. Defaults to `{}`. */
            payload?: unknown;
            /** @description The type of its jobs. */
            type: string;
            /** @description The time zone of `cron`, such as `Europe/Madrid`. Defaults to UTC. */
            zone?: string | null;
        };
        /** @description A signal and the job that receives it. Set either `id`, or both `type` and `key`. */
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
             * @description Any JSON value, at most 256 KiB. Defaults to `null`.
             * @default null
             */
            value: unknown;
        };
        /** @description What lies ahead of a job, according to its type's settings, its waits and the running daemons. */
        Outlook: {
            /**
             * Format: uint32
             * @description The number of its last attempt, by its own `max_attempts` or else its type's.
             */
            attempt_limit: number;
            /** @description Why no job of its type is being run; `null` if they are, or if it isn't pending. */
            unserved: string | null;
            /** @description What its handler is waiting for, in words; `null` unless it is suspended. */
            waits_for: string | null;
            /** @description When it runs again at the latest; `null` unless it is suspended by a wait that has a deadline. */
            wakes_at: components["schemas"]["Instant"] | null;
        };
        /** @description Which branch of a change a job takes. */
        PatchedWork: {
            /** @description `false` if an earlier attempt went past this place without asking. Remember it for the rest of the attempt. */
            patched: boolean;
        };
        /** @description A pause of one job type or of all types. */
        Pause: {
            /** @description When the pause began. */
            paused_at: components["schemas"]["Instant"];
            /** @description The reason for the pause; `null` if none was given. */
            reason: string | null;
            /** @description When the pause ends automatically; `null` if it has to be ended manually. */
            resume_at: components["schemas"]["Instant"] | null;
            /** @description The paused job type; `null` if all types are paused. */
            type: string | null;
        };
        /** @description Options for pausing a job type. */
        PauseOptions: {
            /**
             * Format: uint64
             * @description Resume automatically after this many milliseconds.
             * @default null
             */
            for_ms: number | null;
            /**
             * @description The reason for the pause, shown to anyone who inspects the queue.
             * @default null
             */
            reason: string | null;
        };
        /**
         * @description A job type's plugin in one daemon. Its grants and limits come from the settings of the daemon that responds.
         *     For a pattern, they are those of its ceiling, unless the request names a type.
         */
        Plugin: {
            /**
             * Format: uint64
             * @description The number of attempts that this daemon has run on the active version.
             */
            attempts: number | null;
            /** @description The SHA-256 of the active version. */
            digest: string | null;
            /** @description The file name in the plugin directory, `(deployed)`, or `(external workers)` for an external type. */
            file: string;
            /** @description The resources that it may access. */
            grants: components["schemas"]["Grants"];
            /** @description The limits that apply to its jobs. */
            limits: components["schemas"]["Limits"];
            /** @description When the type was paused; `null` if it isn't paused. */
            paused_at: components["schemas"]["Instant"] | null;
            /** @description Why the file is refused or broken, or a note that no external worker has polled for jobs yet. */
            reason: string | null;
            /**
             * @description When it entered this state. For an external type, when a worker last polled for jobs, or else when the daemon
             *     started.
             */
            since: components["schemas"]["Instant"] | null;
            /**
             * @description `compiling`, `serving`, `held`, `refused`, `broken`, `missing` or `external`. If no daemon is running:
             *     `present`, `missing` or `external`.
             */
            state: string;
            /** @description The job type that the plugin serves, or a pattern that stands for its idle deployed types. */
            type: string;
            /** @description Its latest versions, newest first. */
            versions: components["schemas"]["Version"][];
            /** @description The name of the daemon. */
            worker: string | null;
        };
        /** @description The plugins of all daemons. */
        Plugins: {
            /** @description Says that no daemon serves anything, so that `plugins` lists what one would serve; otherwise `null`. */
            caveat: string | null;
            /** @description One entry per job type and daemon. */
            plugins: components["schemas"]["Plugin"][];
            /** @description A message for each type whose daemons have been serving different versions for a minute. */
            warnings: string[];
        };
        /** @description An error response in the format of RFC 9457. */
        Problem: {
            /** @description A machine-readable error code, such as `bad_request`, `not_found` or `wrong_state`. */
            code: string;
            /** @description A human-readable description of the error. */
            detail: string;
            /** @description The invalid jobs in a bulk request. */
            errors?: components["schemas"]["ItemProblem"][];
            /** @description How to fix the error, if that is known. */
            hint: string | null;
            /** @description The SHA-256 of each file that a release has to include. */
            missing_code?: string[];
            /** @description The role that the request needs, if its token is missing or lacks that role. */
            role?: string | null;
            /**
             * Format: uint16
             * @description The HTTP status code.
             */
            status: number;
            /** @description The reason phrase of the HTTP status. */
            title: string;
            /** @description Always `about:blank`. Use `code` to distinguish errors. */
            type: string;
            /** @description The job types in a claim that were refused. */
            types?: string[];
        };
        /** @description The progress of a job, as reported by its handler. */
        Progress: {
            /** @description A short status message, which may be empty. */
            message: string;
            /**
             * Format: uint8
             * @description The percentage done, from 0 to 100.
             */
            percent: number;
        };
        /** @description Finished attempts per minute, averaged over the last five full minutes. */
        Rates: {
            /**
             * Format: double
             * @description The rate of completed attempts.
             */
            completed_per_minute: number;
            /**
             * Format: double
             * @description The rate of failed attempts.
             */
            failed_per_minute: number;
        };
        /** @description A parent or a child of a job. */
        Relative: {
            /**
             * @description The state of the dependency: `waiting` for the parent, `met`, `broken` (the child was cancelled) or `waived`
             *     (the child was retried without the parent).
             */
            dependency: components["schemas"]["Dependency"];
            /** @description The related job's id. */
            id: string;
            /** @description The related job's current status. */
            status: components["schemas"]["JobStatus"];
        };
        /** @description A stored release. */
        Release: {
            /**
             * Format: uint64
             * @description The number of the release. Each tenant's are counted separately.
             */
            release: number;
            /** @description When it was stored. */
            released_at: components["schemas"]["Instant"];
            /** @description The token and the address that made it. */
            released_by: string;
            /** @description The schedules that it added, changed or removed. */
            schedules: components["schemas"]["ChangedSchedule"][];
            /** @description The types that it added, changed or removed. */
            types: components["schemas"]["ChangedType"][];
            /**
             * Format: uint64
             * @description The release that it rolls back; `null` unless it is a rollback.
             */
            undoes: number | null;
            /**
             * Format: uint64
             * @description The release that has rolled it back; `null` if none has.
             */
            undone_by: number | null;
        };
        /** @description What a release does to a type, a schedule or one of their settings. */
        ReleaseAction: "add" | "change" | "keep" | "remove";
        /** @description One difference between two versions. Each item that a list of grants gains or loses is one. */
        ReleaseDetail: {
            /** @description Whether it is added, changed or removed. */
            action: components["schemas"]["ReleaseAction"];
            /** @description Its new value, likewise. */
            after: string | null;
            /** @description Its earlier value in words; `null` if it had none, or if it is a variable, a secret or a payload. */
            before: string | null;
            /** @description `code`, the key of a setting, `env.NAME` or `secrets.NAME`. */
            key: string;
        };
        /** @description What a release has done or, after a dry run, would do. */
        Released: {
            /**
             * Format: uint64
             * @description The number of the release; `null` after a dry run, or if nothing had to change.
             */
            release: number | null;
            /** @description Its schedules. */
            schedules: components["schemas"]["ReleasedSchedule"][];
            /** @description The tenant whose release it is; `null` if its types aren't a tenant's. */
            tenant: string | null;
            /** @description Its types. */
            types: components["schemas"]["ReleasedType"][];
            /**
             * Format: uint64
             * @description The release that it rolls back; `null` unless it is a rollback.
             */
            undoes: number | null;
        };
        /** @description What a release does to one schedule. */
        ReleasedSchedule: {
            /** @description Whether it is added, changed, kept or removed. */
            action: components["schemas"]["ReleaseAction"];
            /** @description What differs from the stored schedule. */
            details: components["schemas"]["ReleaseDetail"][];
            /** @description The schedule's name. */
            name: string;
        };
        /** @description What a release does to one type. */
        ReleasedType: {
            /** @description Whether it is added, changed, kept or removed. */
            action: components["schemas"]["ReleaseAction"];
            /** @description What differs from the previous version. */
            details: components["schemas"]["ReleaseDetail"][];
            /** @description The digest of that version, which its attempts will have. */
            digest: string | null;
            /** @description The job type. */
            name: string;
            /**
             * Format: uint64
             * @description The number of its newest version afterwards; `null` if it is removed.
             */
            version: number | null;
        };
        /** @description The latest releases. */
        Releases: {
            /** @description Up to 20, newest first. A token that is limited to some types sees the releases that changed no others. */
            releases: components["schemas"]["Release"][];
        };
        /** @description The state of the latest reload in one daemon. */
        Reload: {
            /** @description What that reload changed, such as `[worker]`. */
            changes: string[];
            /** @description The settings file that it read, with the links in its directory resolved. */
            file: string | null;
            /**
             * Format: uint64
             * @description The number of the latest requested reload that the daemon has finished, or 0.
             */
            finished: number;
            /** @description The types that it serves with a file. */
            handlers: components["schemas"]["HandlerFile"][];
            /** @description Why its saved settings aren't in effect. Empty if they all are. */
            problems: components["schemas"]["SettingsProblem"][];
            /**
             * Format: uint64
             * @description In the response to a request for a reload, its number. The other fields then describe the state before it.
             */
            requested: number | null;
            /** @description The daemon's name. */
            worker: string;
        };
        /** @description The state of the latest reload in each daemon. */
        Reloads: {
            /** @description One entry per running daemon. */
            daemons: components["schemas"]["Reload"][];
            /** @description A message for each granted directory that is missing on the host that responds. */
            warnings: string[];
        };
        /** @description A request to renew leases. */
        Renewal: {
            /** @description The leases to renew, at most 1,000. */
            leases: components["schemas"]["WorkLease"][];
        };
        /** @description The result of renewing leases. */
        Renewed: {
            /** @description The leases that have ended. The worker must stop these jobs. */
            ended: components["schemas"]["EndedLease"][];
            /** @description The leases that were extended by `lease_ms`. */
            held: components["schemas"]["WorkLease"][];
        };
        /** @description A job's steps as a manual retry would leave them. */
        Replay: {
            /** @description The steps, in the order in which they first began. */
            steps: components["schemas"]["ReplayedStep"][];
        };
        /** @description The final error of a step. */
        ReplayedFailure: {
            /** @description The error's code as JSON text. */
            code: string | null;
            /** @description The error's message. */
            message: string;
            /** @description The class or kind of the error, which may be empty. */
            name: string;
            /**
             * Format: uint16
             * @description The status of the HTTP response that caused it.
             */
            status: number | null;
        };
        /** @description A step with its outcome. */
        ReplayedStep: {
            /**
             * Format: uint32
             * @description The number of its tries.
             */
            attempts: number;
            /** @description Its error; `null` unless it has failed, and a retry wouldn't run it again. */
            failure: components["schemas"]["ReplayedFailure"] | null;
            /**
             * Format: uint32
             * @description The number of those tries that failed.
             */
            failures: number;
            /** @description Its changes to files that don't outlast an attempt, in the sandbox's own format; `null` if none. */
            file_changes: string | null;
            /** @description Whether it is a sleep, or a wait for a signal or for jobs. */
            is_wait: boolean;
            /** @description The name of the step. */
            name: string;
            /** @description The step that contains it. */
            parent: string | null;
            /**
             * Format: uint32
             * @description The place of its outcome in the order in which the handler received outcomes.
             */
            turn: number | null;
            /** @description Its value in standard Base64; `null` unless it has finished. */
            value_base64: string | null;
        };
        /** @description Which version to restore. */
        Restore: {
            /**
             * Format: uint64
             * @description The number of a stored version.
             */
            version: number;
        };
        /** @description A pause that has just ended. */
        Resumed: {
            /** @description Whether a pause of all types is still in effect. */
            all_paused: boolean;
            /** @description When the pause began. */
            paused_at: components["schemas"]["Instant"];
            /** @description The reason for the pause; `null` if none was given. */
            reason: string | null;
            /** @description When the pause ends automatically; `null` if it has to be ended manually. */
            resume_at: components["schemas"]["Instant"] | null;
            /** @description The paused job type; `null` if all types are paused. */
            type: string | null;
        };
        /** @description The counts for a bulk retry. */
        RetriedJobs: {
            /**
             * Format: uint
             * @description The number of jobs skipped because they changed after they were selected.
             */
            changed_meanwhile: number;
            /**
             * Format: uint
             * @description The number of jobs skipped because another job holds their unique key, or has replaced them.
             */
            key_taken: number;
            /** @description The jobs that match the filter, but weren't selected. Only present if there are any. */
            left?: components["schemas"]["LeftJobs"] | null;
            /**
             * Format: uint
             * @description The number of jobs skipped because they don't have the given step, or might not reach it.
             */
            no_step: number;
            /**
             * Format: uint
             * @description The number of jobs skipped because a parent that they need is dead, cancelled or deleted.
             */
            parent_failed: number;
            /**
             * Format: uint
             * @description The number of jobs retried.
             */
            retried: number;
        };
        /** @description Options for retrying a job. By default, finished steps are not repeated. */
        RetryOptions: {
            /**
             * @description Delete the results of all steps and the signals, so that the job starts over.
             * @default false
             */
            fresh: boolean;
            /**
             * @description Delete the results of this step and of every step that began after it.
             * @default null
             */
            from_step: string | null;
            /**
             * @description A new payload for the job: any JSON value. A different payload deletes the job's signals, and is refused if the
             *     retry keeps a wait that has received one.
             * @default null
             */
            payload: unknown;
        };
        /** @description A schedule that enqueues recurring jobs. */
        Schedule: {
            /** @description The cron expression, or `null` for an interval schedule. */
            cron: string | null;
            /** @description Why the schedule can't enqueue jobs; `null` if it can. */
            error: string | null;
            /**
             * Format: int64
             * @description The interval in milliseconds, or `null` for a cron schedule.
             */
            every_ms: number | null;
            /**
             * Format: int64
             * @description The maximum random delay added to each job.
             */
            jitter_ms: number;
            /** @description The most recent occurrence. */
            last_at: components["schemas"]["Instant"] | null;
            /** @description How occurrences that were missed while no daemon was running are handled: `last`, `all` or `skip`. */
            missed: string;
            /** @description The schedule's unique name. */
            name: string;
            /** @description The next occurrence; `null` until a daemon has computed it. */
            next_at: components["schemas"]["Instant"] | null;
            /** @description Whether a job is enqueued while an earlier one is unfinished: `allow` or `skip`. */
            overlap: string;
            /** @description When the schedule was paused, or `null` if it isn't paused. */
            paused_at: components["schemas"]["Instant"] | null;
            /** @description The payload of its jobs, as JSON text. */
            payload: string;
            /** @description `toml` if it is defined in the settings, or `sql` if it was added with SQL, the API or `jobq schedule set`. */
            source: string;
            /** @description The type of the jobs that it enqueues. */
            type: string;
            /** @description The next five occurrences; empty if the schedule is paused or invalid. */
            upcoming: components["schemas"]["Instant"][];
            /** @description The time zone of `cron`. */
            zone: string;
        };
        /** @description A schedule and its recent jobs. */
        ScheduleRow: {
            /** @description The cron expression, or `null` for an interval schedule. */
            cron: string | null;
            /** @description Why the schedule can't enqueue jobs; `null` if it can. */
            error: string | null;
            /**
             * Format: int64
             * @description The interval in milliseconds, or `null` for a cron schedule.
             */
            every_ms: number | null;
            /**
             * Format: int64
             * @description The maximum random delay added to each job.
             */
            jitter_ms: number;
            /** @description The most recent occurrence. */
            last_at: components["schemas"]["Instant"] | null;
            /** @description How occurrences that were missed while no daemon was running are handled: `last`, `all` or `skip`. */
            missed: string;
            /** @description The schedule's unique name. */
            name: string;
            /** @description The next occurrence; `null` until a daemon has computed it. */
            next_at: components["schemas"]["Instant"] | null;
            /** @description Whether a job is enqueued while an earlier one is unfinished: `allow` or `skip`. */
            overlap: string;
            /** @description When the schedule was paused, or `null` if it isn't paused. */
            paused_at: components["schemas"]["Instant"] | null;
            /** @description The payload of its jobs, as JSON text. */
            payload: string;
            /** @description Its five most recent jobs, newest first. Empty after the first 200 schedules. */
            recent: components["schemas"]["JobLink"][];
            /** @description `toml` if it is defined in the settings, or `sql` if it was added with SQL, the API or `jobq schedule set`. */
            source: string;
            /** @description The type of the jobs that it enqueues. */
            type: string;
            /** @description The next five occurrences; empty if the schedule is paused or invalid. */
            upcoming: components["schemas"]["Instant"][];
            /** @description The time zone of `cron`. */
            zone: string;
        };
        /** @description The schedules, sorted by name. */
        Schedules: {
            /** @description The names of the schedules in the settings that no daemon has added to the queue yet. */
            not_stored: string[];
            /** @description One entry per schedule. */
            schedules: components["schemas"]["ScheduleRow"][];
        };
        /** @description Selects the jobs to change. */
        Selection: {
            /**
             * @description Select every job in the operation's default states. Required if there is no filter.
             * @default false
             */
            all: boolean;
            /**
             * @description Also cancel the unfinished jobs that their handlers have enqueued. Only valid for a cancellation.
             * @default false
             */
            children: boolean;
            /**
             * @description Report which jobs match without changing them.
             * @default false
             */
            dry_run: boolean;
            /**
             * @description The conditions that the jobs must match.
             * @default {
             *       "by": null,
             *       "dead_group": null,
             *       "digest": null,
             *       "enqueued_by": null,
             *       "error": null,
             *       "group": null,
             *       "id": null,
             *       "key": null,
             *       "search": null,
             *       "since": null,
             *       "status": [],
             *       "tag": {},
             *       "type": null,
             *       "until": null,
             *       "waiting": null
             *     }
             */
            filter: components["schemas"]["JobFilter"];
            /**
             * @description Delete the results of all steps. Only valid for a retry.
             * @default false
             */
            fresh: boolean;
            /**
             * @description Delete the results of this step and of every step that began after it. Only valid for a retry.
             * @default null
             */
            from_step: string | null;
            /** @description The ids of up to 500 jobs, instead of a filter. The response then has a result for each. */
            ids?: string[] | null;
            /**
             * Format: uint
             * @description The maximum number of jobs to change, starting with those that ended first or are due first.
             * @default null
             */
            limit: number | null;
            /** @description The `selection` returned by a dry run. Only those jobs are changed, and only if they still match. */
            only?: components["schemas"]["JobSet"];
            /**
             * @description Make a dry run return `parts`.
             * @default false
             */
            split: boolean;
        };
        /** @description A signal that the job has received. */
        SentSignal: {
            /** @description Whether the job already had this signal, with the same value. */
            duplicate: boolean;
            /** @description The id of the job. */
            id: string;
            /** @description The name of the signal. */
            name: string;
        };
        /** @description The caller's identity and permissions. */
        Session: {
            /** @description The current time, by the database's clock. */
            now: components["schemas"]["Instant"];
            /** @description Any of `read`, `enqueue`, `signal`, `work`, `deploy` and `operate`. */
            roles: string[];
            /** @description The name of the token; `null` if the daemon has no tokens. */
            token: string | null;
            /** @description The job types and patterns that the roles apply to; `null` for all types. */
            types: string[] | null;
        };
        /** @description A reason why a daemon's saved settings aren't in effect. */
        SettingsProblem: {
            /** @description One line that describes the problem and its remedy. */
            message: string;
            /**
             * @description What it takes to put them into effect: `fix` if they were rejected, `reload` if they aren't applied
             *     automatically, or `restart`.
             */
            remedy: string;
            /** @description The only job type that is affected; `null` if there is none. */
            type: string | null;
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
            /**
             * Format: uint64
             * @description The number of cancelled jobs.
             */
            cancelled: number;
            /**
             * Format: uint64
             * @description The number of completed jobs.
             */
            completed: number;
            /** @description The running daemons. */
            daemons: components["schemas"]["Daemon"][];
            /**
             * Format: uint64
             * @description The number of jobs that have failed permanently.
             */
            dead: number;
            /**
             * Format: uint64
             * @description The number of jobs that are waiting for a retry.
             */
            failed: number;
            /** @description What happened in the last minute. */
            last_minute: components["schemas"]["Minute"];
            /** @description The same for each type that was active in it. */
            last_minute_by_type: {
                [key: string]: components["schemas"]["Minute"];
            };
            /** @description When the oldest due job of any type became due; `null` if no job is due. */
            oldest_due: components["schemas"]["Instant"] | null;
            /** @description The pauses that are in effect. */
            paused: components["schemas"]["Pause"][];
            /**
             * Format: uint64
             * @description The number of pending jobs.
             */
            pending: number;
            /** @description The recent throughput of the queue. */
            rates: components["schemas"]["Rates"];
            /**
             * Format: uint64
             * @description The number of running jobs.
             */
            running: number;
            /** @description The types that have waiting, running or dead jobs. */
            types: components["schemas"]["TypeCounts"][];
            /** @description The version of jobq. */
            version: string;
            /**
             * @description What needs an operator's attention: settings that aren't in effect, daemons that serve different versions, or a
             *     nearly full disk.
             */
            warnings: string[];
        };
        /** @description The number of jobs with one status. */
        StatusCount: {
            /**
             * Format: uint
             * @description The number of jobs.
             */
            count: number;
            /** @description The status. */
            status: components["schemas"]["JobStatus"];
        };
        /** @description A durable step, sleep or wait. Its outcome is stored, so that a later attempt doesn't repeat the work. */
        Step: {
            /**
             * Format: uint32
             * @description The number of the latest attempt that began it.
             */
            attempt: number;
            /**
             * Format: uint32
             * @description The number of its tries.
             */
            attempts: number;
            /** @description When the step began. */
            begun_at: components["schemas"]["Instant"];
            /** @description Whether another step or wait began after its failure, so that a plain retry doesn't run it again. */
            caught: boolean;
            /** @description The SHA-256 of the plugin file that began it. */
            digest: string | null;
            /** @description Why its latest try failed; `null` unless it has failed or is in a backoff. */
            error: string | null;
            /**
             * Format: uint32
             * @description The number of those tries that failed. For a wait, the number of jobs that it found dead or cancelled.
             */
            failures: number;
            /** @description When the step finished, failed or timed out; `null` if it hasn't. */
            finished_at: components["schemas"]["Instant"] | null;
            /**
             * Format: uint32
             * @description The number of those tries whose attempt ended while they were running.
             */
            interrupted: number;
            /** @description The jobs that it waits for or has waited for; `null` unless it is a wait for jobs. */
            jobs: components["schemas"]["AwaitedJobs"] | null;
            /**
             * Format: int64
             * @description The fencing token of that attempt.
             */
            lease: number;
            /** @description The name that the handler gave the step, unique within the job. */
            name: string;
            /**
             * Format: uint64
             * @description The size of the stored value in bytes, or `null` if there is none.
             */
            size_bytes: number | null;
            /**
             * @description `running` or `waiting` until it ends, and then `finished`, `failed` or `timed_out`. A step whose attempt ended
             *     first is `interrupted`, and a wait that the handler no longer needs is `abandoned`.
             */
            state: string;
            /** @description When a sleep or a backoff ends, or a wait for a signal times out. */
            until: components["schemas"]["Instant"] | null;
            /** @description What it waits for. For a step that runs the handler's code, `backoff` between two tries, and otherwise `null`. */
            waits_for: components["schemas"]["KindOfWait"] | null;
        };
        /** @description The value that a step has stored. */
        StepValue: {
            /** @description The name of the step. */
            name: string;
            /** @description Whether the stored value is longer than `value`. */
            truncated: boolean;
            /** @description The first 16 KiB as text, usually JSON. Invalid UTF-8 is replaced. `null` if the step hasn't finished. */
            value: string | null;
        };
        /** @description The steps of a job. */
        StepValues: {
            /** @description The steps, in the order in which they first began. */
            steps: components["schemas"]["StepValue"][];
        };
        /** @description A customer that owns the job types under its name. */
        Tenant: {
            /** @description When it was created. */
            created_at: components["schemas"]["Instant"];
            /** @description Whether its erasure has begun. */
            erasing: boolean;
            /** @description Its name. The tenant `acme` owns the types that match `acme.*`. */
            name: string;
            /** @description The name of its plan. */
            plan: string;
            /** @description What in this daemon's settings keeps it from working, such as a missing plan; otherwise `null`. */
            problem: string | null;
            /** @description Whether an operator has suspended it. */
            suspended: boolean;
            /** @description Its token, if this request has created one; otherwise `null`. It can't be read again. */
            token: string | null;
        };
        /** @description What to set. An omitted field keeps its value. */
        TenantFields: {
            /** @description The name of a `[plans.NAME]` table in the settings. A new tenant needs one. */
            plan?: string | null;
            /** @description Whether the tenant is suspended. A new tenant isn't by default. */
            suspended?: boolean | null;
        };
        /** @description A page of tenants, sorted by name. */
        TenantPage: {
            /** @description The `cursor` for the next page; `null` on the last page. */
            next: string | null;
            /** @description One entry per tenant. */
            tenants: components["schemas"]["Tenant"][];
        };
        /** @description The job counts of one type. */
        TypeCounts: {
            /**
             * Format: uint64
             * @description The number of jobs that have failed permanently.
             */
            dead: number;
            /**
             * Format: uint64
             * @description The number of jobs that are waiting for a retry.
             */
            failed: number;
            /** @description When the oldest due job became due; `null` if no job is due. */
            oldest_due: components["schemas"]["Instant"] | null;
            /**
             * Format: uint64
             * @description The number of pending jobs.
             */
            pending: number;
            /**
             * Format: uint64
             * @description The number of running jobs.
             */
            running: number;
            /**
             * Format: uint64
             * @description How many of the failed jobs have a history that doesn't fit the code that last ran them.
             */
            stuck: number;
            /** @description The job type. */
            type: string;
            /** @description Why its due jobs aren't being run; `null` if they are, or if none is due. */
            unserved: string | null;
        };
        /** @description How close a job type's attempts of the last 24 hours came to its limits. */
        TypeLimitUse: {
            /**
             * Format: uint64
             * @description The number of attempts that have ended.
             */
            attempts: number;
            /** @description The fuel of an attempt; `null` if fuel is unlimited, or if external workers run the type. */
            fuel: components["schemas"]["LimitUse"] | null;
            /** @description The memory of an attempt, in bytes; `null` if external workers run the type. */
            memory_bytes: components["schemas"]["LimitUse"] | null;
            /** @description The duration of an attempt, in milliseconds. */
            timeout_ms: components["schemas"]["LimitUse"];
            /** @description The name of the job type. */
            type: string;
        };
        /** @description A job type with its job counts, limits and recent statistics. */
        TypeRow: {
            /**
             * Format: uint64
             * @description The number of jobs that have failed permanently.
             */
            dead: number;
            /** @description Whether its handler is a deployment. */
            deployed: boolean;
            /** @description The SHA-256 of the newest version of its plugin. */
            digest: string | null;
            /** @description The run times of attempts that completed or failed; `null` if there were none. */
            durations: components["schemas"]["Durations"] | null;
            /**
             * Format: double
             * @description The fraction of attempts that failed, from 0 to 1; `null` if none completed or failed.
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
             * @description The maximum number of running jobs across all daemons; `null` if there is no limit.
             */
            max_running: number | null;
            /** @description When the oldest due job became due; `null` if no job is due. */
            oldest_due: components["schemas"]["Instant"] | null;
            /** @description The pause that applies to this type, either its own or a pause of all types; `null` if there is none. */
            pause: components["schemas"]["Pause"] | null;
            /** @description When the type was paused; `null` if it isn't paused. */
            paused_at: components["schemas"]["Instant"] | null;
            /**
             * Format: uint64
             * @description The number of pending jobs.
             */
            pending: number;
            /** @description The rate limit in starts per interval, such as `100/1m`; `null` if there is none. */
            rate: string | null;
            /**
             * Format: uint64
             * @description The number of running jobs, across all daemons.
             */
            running: number;
            /**
             * Format: uint
             * @description The number of jobs that the rate limit allows to start now.
             */
            starts_left: number | null;
            /**
             * Format: uint64
             * @description How many of the failed jobs have a history that doesn't fit the code that last ran them.
             */
            stuck: number;
            /** @description The name of the job type. */
            type: string;
            /** @description Why its due jobs aren't being run; `null` if they are, or if none is due. */
            unserved: string | null;
        };
        /** @description The job types, sorted by name. */
        Types: {
            /**
             * Format: uint
             * @description The number of deployed types that are left out because they are idle. `/v1/deployments` lists them all.
             */
            omitted: number;
            /** @description One entry per job type. */
            types: components["schemas"]["TypeRow"][];
        };
        /** @description A job that hasn't finished, and what holds it up. */
        Unfinished: {
            /** @description Whether the reason in `unserved` is that its handler is loading, or isn't in service. */
            is_due_to_handler: boolean;
            /** @description The job. */
            job: {
                /**
                 * Format: uint32
                 * @description The number of attempts that have ended.
                 */
                attempts: number;
                /** @description When the job finished. */
                completed_at: components["schemas"]["Instant"] | null;
                /** @description When the job was enqueued. */
                created_at: components["schemas"]["Instant"];
                /** @description The id of the job whose handler enqueued it. That job may have been deleted since. */
                enqueued_by: string | null;
                /** @description The error of the latest failed attempt, or why a completed job has no result. Lists show only its first line. */
                error: string | null;
                /** @description The job's group; `null` if it has none. */
                group_key: string | null;
                /** @description The job's id. */
                id: string;
                /**
                 * Format: int64
                 * @description The fencing token of the latest attempt.
                 */
                lease: number;
                /** @description When the current lease expires, unless it is renewed. */
                lease_until: components["schemas"]["Instant"] | null;
                /**
                 * Format: uint32
                 * @description The maximum number of attempts; `null` if the type's setting applies.
                 */
                max_attempts: number | null;
                /**
                 * Format: int16
                 * @description Jobs with a higher priority are claimed first.
                 */
                priority: number;
                /** @description The progress that the latest attempt reported. */
                progress: components["schemas"]["Progress"] | null;
                /** @description When the job is or was due. */
                scheduled_at: components["schemas"]["Instant"];
                /** @description The deadline for starting the first attempt. */
                start_by: components["schemas"]["Instant"] | null;
                /** @description When the latest attempt started. */
                started_at: components["schemas"]["Instant"] | null;
                /** @description The job's current state. */
                status: components["schemas"]["JobStatus"];
                /** @description The job's tags, as name-value pairs. */
                tags: {
                    [key: string]: string;
                };
                /**
                 * Format: uint64
                 * @description The timeout for each attempt; `null` if the type's setting applies.
                 */
                timeout_ms: number | null;
                /** @description The trace that the job continues, in W3C Trace Context format. */
                traceparent: string | null;
                /** @description The job type. */
                type: string;
                /** @description The job's unique key; `null` if it has none. */
                unique_key: string | null;
                /** @description The job holds its unique key until this time, even if it completes earlier. */
                unique_until: components["schemas"]["Instant"] | null;
                /** @description What the job is waiting for; `null` unless it is pending or failed. */
                waiting: components["schemas"]["WaitingFor"] | null;
                /** @description The daemon or external worker that ran the latest attempt. */
                worker: string | null;
            };
            /** @description Why no running daemon can load its handler; `null` if one can, or if none is running. */
            load_error: string | null;
            /** @description Why no daemon will start a pending job now. */
            unserved: string | null;
            /** @description What a pending job's handler is waiting for, in words. */
            waits_for: string | null;
        };
        /** @description The usage of a range of days. */
        UsagePage: {
            /** @description If the response ends early, the `since` for the next request; otherwise `null`. */
            next: string | null;
            /** @description One entry for each day and job type with attempts, sorted by day and then by type. */
            usage: components["schemas"]["DailyUsage"][];
        };
        /** @description A version of a plugin. */
        Version: {
            /** @description The SHA-256 of the plugin file. */
            digest: string;
            /** @description When it last went into service. */
            since: components["schemas"]["Instant"];
        };
        /** @description A sleep, a signal, other jobs or the next try of a step that a handler is waiting for. */
        Wait: {
            /** @description Up to 100 of the unfinished jobs. */
            jobs: components["schemas"]["JobLink"][];
            /** @description What it is waiting for. */
            kind: components["schemas"]["KindOfWait"];
            /** @description The name of the step, which is also the name of an awaited signal. */
            name: string;
            /** @description When the wait began. */
            since: components["schemas"]["Instant"];
            /**
             * Format: uint
             * @description How many jobs are awaited; `null` unless it is a wait for jobs.
             */
            total: number | null;
            /**
             * Format: uint
             * @description How many of them haven't finished; `null` unless it is a wait for jobs.
             */
            unfinished: number | null;
            /** @description When the sleep or backoff ends, or the wait for a signal times out; `null` if there is no such time. */
            until: components["schemas"]["Instant"] | null;
        };
        /** @enum {string} */
        WaitingFor: "due" | "scheduled" | "blocked" | "suspended" | "stuck";
        /** @description The jobs to wait for. */
        Watch: {
            /** @description The ids of up to 200 jobs. */
            ids: string[];
            /** @description Wait up to this long for one of them to finish, at most `60s`. By default, the request doesn't wait. */
            wait?: string | null;
        };
        /** @description The state of the jobs at the end of a wait. */
        Watched: {
            /** @description One entry per id, in the order of the request. */
            jobs: components["schemas"]["WatchedJob"][];
            /** @description The first of them that hasn't finished; `null` if there is none. */
            unfinished: components["schemas"]["Unfinished"] | null;
        };
        /** @description The state of one job. */
        WatchedJob: {
            /** @description Whether it has finished. */
            finished: boolean;
            /** @description The job's full id or, if there is no such job, the id in the request. */
            id: string;
            /** @description The job, if it has finished. Large jobs may not all fit into one response: ask again for the others. */
            job: components["schemas"]["Job"] | null;
            /** @description Its status, `suspended` or `stuck`; `null` if there is no such job. */
            state: string | null;
        };
        /** @description An explanation of why a job isn't running. */
        Why: {
            /** @description The job's id. */
            id: string;
            /** @description A human-readable explanation, including what to do about it. */
            message: string;
            /** @description Why saved settings that may concern the job aren't in effect. Empty for a token that is limited to job types. */
            notes: string[];
            /** @description A machine-readable code for the reason. */
            reason: string;
            /** @description The job's current state. */
            status: components["schemas"]["JobStatus"];
            /** @description The job type. */
            type: string;
            /** @description When the reason will stop applying, if that is known. */
            until: components["schemas"]["Instant"] | null;
        };
        /** @description A mistake that no retry can fix. */
        WorkAbort: {
            /** @description The error message. */
            error: string;
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
        };
        /** @description A report that an attempt has failed. */
        WorkFailure: {
            /** @description The error message, which may include a stack trace. */
            error: string;
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
            /** @description Whether the job may be retried. Defaults to `true`. If `false`, the job becomes dead immediately. */
            retry?: boolean | null;
            /**
             * Format: uint64
             * @description The delay before the retry. Defaults to the type's backoff.
             */
            retry_in_ms?: number | null;
        };
        /** @description The steps and waits of a job that have ended. */
        WorkHistory: {
            /** @description The names of the steps and waits that have an outcome, the earliest first. */
            names: string[];
            /** @description Their outcomes, in the same order. Patches have none. */
            outcomes: components["schemas"]["WorkOutcome"][];
        };
        /** @description Names a running job. */
        WorkHistoryRequest: {
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
        };
        /** @description A report that a worker's shutdown has interrupted an attempt. */
        WorkInterruption: {
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
        };
        /** @description A job that is leased to a worker. */
        WorkJob: {
            /**
             * Format: uint32
             * @description The attempt number, starting at 1.
             */
            attempt: number;
            /** @description When the job was enqueued. */
            created_at: components["schemas"]["Instant"];
            /** @description The job's group; `null` if it has none. */
            group_key: string | null;
            /** @description Whether earlier attempts have stored steps. If `false`, there is nothing to replay. */
            has_steps: boolean;
            /** @description The job's id. */
            id: string;
            /** @description Identifies this attempt. Send it with every request about the job. */
            lease: components["schemas"]["WorkLease"];
            /**
             * Format: uint64
             * @description The lease duration. Unless the worker renews it in time, the lease expires and the job runs again.
             */
            lease_ms: number;
            /**
             * Format: uint32
             * @description The maximum number of attempts.
             */
            max_attempts: number;
            /** @description The payload as JSON text, exactly as it was enqueued. */
            payload: string;
            /** @description When this attempt was due. */
            scheduled_at: components["schemas"]["Instant"];
            /** @description The job's tags, as name-value pairs. */
            tags: {
                [key: string]: string;
            };
            /**
             * Format: uint64
             * @description The attempt's timeout. Renewing the lease doesn't extend it.
             */
            timeout_ms: number;
            /** @description The trace that the job continues, in W3C Trace Context format. */
            traceparent: string | null;
            /** @description The job type. */
            type: string;
        };
        /** @description The claimed jobs. */
        WorkJobs: {
            /** @description The jobs to run now; empty if none could be claimed. */
            jobs: components["schemas"]["WorkJob"][];
        };
        /** @description An opaque string that identifies a job, an attempt and its worker. */
        WorkLease: string;
        /** @description A log line from an external worker. */
        WorkLine: {
            /** @description The severity of the line. */
            level: components["schemas"]["Level"];
            /** @description The text of the line. */
            message: string;
        };
        /** @description Lines to append to an attempt's log. */
        WorkLog: {
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
            /** @description The lines to append. They are stored up to the type's `max_log` limit. */
            lines: components["schemas"]["WorkLine"][];
        };
        /** @description The stored outcome of a step or a wait. */
        WorkOutcome: {
            /** @description The failure of a step; otherwise `null`. */
            failure: components["schemas"]["WorkStepFailure"] | null;
            /** @description The jobs of a wait for jobs, in the order of its `ids`. */
            jobs: components["schemas"]["FinishedJob"][];
            /** @description `step`, `sleep`, `signal` or `jobs`. */
            kind: string;
            /** @description The name of the step or wait. */
            name: string;
            /** @description The value of a step or a signal, as JSON text; `null` if the step has failed or the wait has timed out. */
            value: string | null;
        };
        /** @description A change to a workflow. */
        WorkPatch: {
            /** @description Identifies the change, in at most 122 bytes. */
            id: string;
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
            /** @description The running step that asks, if any. */
            parent?: string | null;
            /**
             * @description The names of all steps and waits that the handler has reached in this attempt.
             * @default []
             */
            reached: string[];
            /**
             * @description Whether the handler has only the new branch left. Later attempts then needn't ask. Defaults to `false`.
             * @default false
             */
            retired: boolean;
        };
        /** @description A progress report for an attempt. */
        WorkProgress: {
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
            /** @description A short status message. It is truncated to 1 KiB. */
            message?: string | null;
            /**
             * Format: double
             * @description The percentage done, from 0 to 100.
             */
            percent: number;
        };
        /** @description The result of an attempt. */
        WorkResult: {
            /** @description Jobs to enqueue in the same transaction. Also requires the `enqueue` role. */
            enqueue?: components["schemas"]["NewJob"][];
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
            /**
             * @description The names of all steps and waits that the handler has reached in this attempt. If one that is recorded is
             *     missing, the attempt fails instead.
             * @default []
             */
            reached: string[];
            /**
             * @description Any JSON value, stored byte for byte. It is withheld if it exceeds the type's `max_result`. Defaults to `null`.
             * @default null
             */
            result: unknown;
            /**
             * @description Why the worker doesn't send the result, such as `it contains the secret KEY`. The job completes without one.
             * @default null
             */
            withheld: string | null;
        };
        /** @description A batch of successful attempts. */
        WorkResults: {
            /** @description The completions, at most 1,000. */
            completions: components["schemas"]["Completion"][];
        };
        /** @description A request to run a job again later. */
        WorkSnooze: {
            /**
             * Format: uint64
             * @description The delay before the job runs again.
             */
            for_ms: number;
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
        };
        /** @description A step of a running job. */
        WorkStep: {
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
            /** @description The name of the step, 1 to 128 bytes and unique within the job. */
            name: string;
            /**
             * @description If `true` and an earlier try was interrupted, the job is dead. Defaults to `false`.
             * @default false
             */
            once: boolean;
            /** @description The running step that contains it, if any. */
            parent?: string | null;
            /**
             * @description The names of all steps and waits that the handler has reached in this attempt.
             * @default []
             */
            reached: string[];
            /**
             * @description Whether the worker was stopping when a step or wait last ended. If so, no step begins. Defaults to `false`.
             * @default false
             */
            stopping: boolean;
        };
        /** @description Why a step failed. */
        WorkStepFailure: {
            /** @description The error's code: a string or a number. Anything else is dropped, and so is a code of more than 128 bytes. */
            code: unknown;
            /** @description The error's message. It is cut to 1 KiB. */
            message: string;
            /**
             * @description The class or kind of the error, such as `TypeError`. It is cut to 128 bytes. Defaults to an empty string.
             * @default
             */
            name: string;
            /**
             * Format: uint16
             * @description The status of the HTTP response that caused the error.
             */
            status: number | null;
        };
        /** @description What follows a try that has failed. */
        WorkStepVerdict: {
            /** @description The failure as it was stored, if it is final. If it is `null`, wait for the step's backoff, and begin it again. */
            failure: components["schemas"]["WorkStepFailure"] | null;
        };
        /**
         * @description A sleep if it has `for_ms`, a wait for jobs if it has `ids`, a step's backoff if it has `backoff`, and otherwise a
         *     wait for the signal `name`.
         */
        WorkWait: {
            /**
             * @description Whether to wait for the next try of the step `name`. Defaults to `false`.
             * @default false
             */
            backoff: boolean;
            /**
             * Format: uint64
             * @description How long to sleep, counted from the first request with this name.
             */
            for_ms?: number | null;
            /**
             * @description The jobs to wait for. Each must have been enqueued by a finished step of this job, or be a parent whose type is
             *     in `read_results`.
             */
            ids?: string[] | null;
            /** @description The step's name, 1 to 128 bytes. A wait for a signal uses it as the signal's name. */
            name: string;
            /**
             * Format: uint64
             * @description How long to wait for the signal, counted from the first request with this name. By default, indefinitely.
             */
            timeout_ms?: number | null;
        };
        /** @description One or more waits. The handler continues when the first is over. */
        WorkWaits: {
            /**
             * @description Whether one of the waits is for a signal, and began after the handler had enqueued a job outside every step. If
             *     so, the job is dead instead of being suspended. Defaults to `false`.
             * @default false
             */
            follows_enqueue: boolean;
            /** @description The `lease` of the claimed job. */
            lease: components["schemas"]["WorkLease"];
            /**
             * @description If `true`, the job is never suspended, because the handler has other work to do. Defaults to `false`.
             * @default false
             */
            poll: boolean;
            /**
             * @description The names of all steps and waits that the handler has reached in this attempt.
             * @default []
             */
            reached: string[];
            /**
             * @description The same value as for `/v1/work/step/begin`. Defaults to `false`.
             * @default false
             */
            stopping: boolean;
            /** @description The waits, with distinct names and at most 10,000 ids in all. */
            waits: components["schemas"]["WorkWait"][];
        };
        /** @description An external worker. Processes that claim jobs under the same name count as one worker. */
        Worker: {
            /** @description The time of its latest claim or lease renewal. For a claim on another daemon, it is rounded down to the minute. */
            last_seen: components["schemas"]["Instant"];
            /** @description The name that it sends with its claims. */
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
            /** @description The workers that hold a lease or have polled for jobs in the last three minutes, sorted by name. */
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
export type AwaitedJob = components['schemas']['AwaitedJob'];
export type AwaitedJobs = components['schemas']['AwaitedJobs'];
export type BegunWorkStep = components['schemas']['BegunWorkStep'];
export type Bucket = components['schemas']['Bucket'];
export type CancelOptions = components['schemas']['CancelOptions'];
export type CancelledJobs = components['schemas']['CancelledJobs'];
export type Change = components['schemas']['Change'];
export type Changed = components['schemas']['Changed'];
export type ChangedEach = components['schemas']['ChangedEach'];
export type ChangedJob = components['schemas']['ChangedJob'];
export type ChangedJobs = components['schemas']['ChangedJobs'];
export type ChangedSchedule = components['schemas']['ChangedSchedule'];
export type ChangedType = components['schemas']['ChangedType'];
export type Claim = components['schemas']['Claim'];
export type CodeLanguage = components['schemas']['CodeLanguage'];
export type Completion = components['schemas']['Completion'];
export type CompletionErrors = components['schemas']['CompletionErrors'];
export type Count = components['schemas']['Count'];
export type Daemon = components['schemas']['Daemon'];
export type Daemons = components['schemas']['Daemons'];
export type DailyUsage = components['schemas']['DailyUsage'];
export type DeadGroup = components['schemas']['DeadGroup'];
export type DeadGroups = components['schemas']['DeadGroups'];
export type DeletedJobs = components['schemas']['DeletedJobs'];
export type Dependency = components['schemas']['Dependency'];
export type DeployResult = components['schemas']['DeployResult'];
export type DeployedSource = components['schemas']['DeployedSource'];
export type DeployedType = components['schemas']['DeployedType'];
export type DeployedTypes = components['schemas']['DeployedTypes'];
export type DeployedVersion = components['schemas']['DeployedVersion'];
export type DeployedVersions = components['schemas']['DeployedVersions'];
export type Deployment = components['schemas']['Deployment'];
export type DryRun = components['schemas']['DryRun'];
export type Durations = components['schemas']['Durations'];
export type Edit = components['schemas']['Edit'];
export type EndReason = components['schemas']['EndReason'];
export type EndedLease = components['schemas']['EndedLease'];
export type EnqueuedJob = components['schemas']['EnqueuedJob'];
export type EnqueuedJobs = components['schemas']['EnqueuedJobs'];
export type FailedWorkStep = components['schemas']['FailedWorkStep'];
export type FinishedJob = components['schemas']['FinishedJob'];
export type FinishedWorkStep = components['schemas']['FinishedWorkStep'];
export type FirstWorkWait = components['schemas']['FirstWorkWait'];
export type Grants = components['schemas']['Grants'];
export type HandlerFile = components['schemas']['HandlerFile'];
export type History = components['schemas']['History'];
export type Instant = components['schemas']['Instant'];
export type ItemProblem = components['schemas']['ItemProblem'];
export type Job = components['schemas']['Job'];
export type JobDetails = components['schemas']['JobDetails'];
export type JobFilter = components['schemas']['JobFilter'];
export type JobLink = components['schemas']['JobLink'];
export type JobRefusal = components['schemas']['JobRefusal'];
export type JobResult = components['schemas']['JobResult'];
export type JobSet = components['schemas']['JobSet'];
export type JobStatus = components['schemas']['JobStatus'];
export type JobSummary = components['schemas']['JobSummary'];
export type Jobs = components['schemas']['Jobs'];
export type KindOfWait = components['schemas']['KindOfWait'];
export type LeftJobs = components['schemas']['LeftJobs'];
export type Level = components['schemas']['Level'];
export type LimitReport = components['schemas']['LimitReport'];
export type LimitUse = components['schemas']['LimitUse'];
export type Limits = components['schemas']['Limits'];
export type LineSource = components['schemas']['LineSource'];
export type LogLine = components['schemas']['LogLine'];
export type Logs = components['schemas']['Logs'];
export type Minute = components['schemas']['Minute'];
export type NewDeployment = components['schemas']['NewDeployment'];
export type NewJob = components['schemas']['NewJob'];
export type NewRelease = components['schemas']['NewRelease'];
export type NewSchedule = components['schemas']['NewSchedule'];
export type NewSignal = components['schemas']['NewSignal'];
export type Outlook = components['schemas']['Outlook'];
export type PatchedWork = components['schemas']['PatchedWork'];
export type Pause = components['schemas']['Pause'];
export type PauseOptions = components['schemas']['PauseOptions'];
export type Plugin = components['schemas']['Plugin'];
export type Plugins = components['schemas']['Plugins'];
export type Problem = components['schemas']['Problem'];
export type Progress = components['schemas']['Progress'];
export type Rates = components['schemas']['Rates'];
export type Relative = components['schemas']['Relative'];
export type Release = components['schemas']['Release'];
export type ReleaseAction = components['schemas']['ReleaseAction'];
export type ReleaseDetail = components['schemas']['ReleaseDetail'];
export type Released = components['schemas']['Released'];
export type ReleasedSchedule = components['schemas']['ReleasedSchedule'];
export type ReleasedType = components['schemas']['ReleasedType'];
export type Releases = components['schemas']['Releases'];
export type Reload = components['schemas']['Reload'];
export type Reloads = components['schemas']['Reloads'];
export type Renewal = components['schemas']['Renewal'];
export type Renewed = components['schemas']['Renewed'];
export type Replay = components['schemas']['Replay'];
export type ReplayedFailure = components['schemas']['ReplayedFailure'];
export type ReplayedStep = components['schemas']['ReplayedStep'];
export type Restore = components['schemas']['Restore'];
export type Resumed = components['schemas']['Resumed'];
export type RetriedJobs = components['schemas']['RetriedJobs'];
export type RetryOptions = components['schemas']['RetryOptions'];
export type Schedule = components['schemas']['Schedule'];
export type ScheduleRow = components['schemas']['ScheduleRow'];
export type Schedules = components['schemas']['Schedules'];
export type Selection = components['schemas']['Selection'];
export type SentSignal = components['schemas']['SentSignal'];
export type Session = components['schemas']['Session'];
export type SettingsProblem = components['schemas']['SettingsProblem'];
export type Signal = components['schemas']['Signal'];
export type Status = components['schemas']['Status'];
export type StatusCount = components['schemas']['StatusCount'];
export type Step = components['schemas']['Step'];
export type StepValue = components['schemas']['StepValue'];
export type StepValues = components['schemas']['StepValues'];
export type Tenant = components['schemas']['Tenant'];
export type TenantFields = components['schemas']['TenantFields'];
export type TenantPage = components['schemas']['TenantPage'];
export type TypeCounts = components['schemas']['TypeCounts'];
export type TypeLimitUse = components['schemas']['TypeLimitUse'];
export type TypeRow = components['schemas']['TypeRow'];
export type Types = components['schemas']['Types'];
export type Unfinished = components['schemas']['Unfinished'];
export type UsagePage = components['schemas']['UsagePage'];
export type Version = components['schemas']['Version'];
export type Wait = components['schemas']['Wait'];
export type WaitingFor = components['schemas']['WaitingFor'];
export type Watch = components['schemas']['Watch'];
export type Watched = components['schemas']['Watched'];
export type WatchedJob = components['schemas']['WatchedJob'];
export type Why = components['schemas']['Why'];
export type WorkAbort = components['schemas']['WorkAbort'];
export type WorkFailure = components['schemas']['WorkFailure'];
export type WorkHistory = components['schemas']['WorkHistory'];
export type WorkHistoryRequest = components['schemas']['WorkHistoryRequest'];
export type WorkInterruption = components['schemas']['WorkInterruption'];
export type WorkJob = components['schemas']['WorkJob'];
export type WorkJobs = components['schemas']['WorkJobs'];
export type WorkLease = components['schemas']['WorkLease'];
export type WorkLine = components['schemas']['WorkLine'];
export type WorkLog = components['schemas']['WorkLog'];
export type WorkOutcome = components['schemas']['WorkOutcome'];
export type WorkPatch = components['schemas']['WorkPatch'];
export type WorkProgress = components['schemas']['WorkProgress'];
export type WorkResult = components['schemas']['WorkResult'];
export type WorkResults = components['schemas']['WorkResults'];
export type WorkSnooze = components['schemas']['WorkSnooze'];
export type WorkStep = components['schemas']['WorkStep'];
export type WorkStepFailure = components['schemas']['WorkStepFailure'];
export type WorkStepVerdict = components['schemas']['WorkStepVerdict'];
export type WorkWait = components['schemas']['WorkWait'];
export type WorkWaits = components['schemas']['WorkWaits'];
export type Worker = components['schemas']['Worker'];
export type Workers = components['schemas']['Workers'];
export type $defs = Record<string, never>;
export type operations = Record<string, never>;
