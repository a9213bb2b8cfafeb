# Alert rules for Prometheus. Copy the file, adjust the thresholds, and list it in `rule_files`.
# Every daemon of a queue reports the same numbers, so the rules take the maximum over instances.

groups:
  - name: jobq
    rules:
      - alert: JobqNotRunning
        expr: absent(jobq_daemons > 0)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: No jobq daemon is responding
          description: Jobs are accepted but don't run. Check `systemctl status jobq`.

      - alert: JobqJobsWait
        # Ignore paused types; `*` means that all types are paused.
        expr: |
          max by (job, type) (jobq_oldest_due_age_seconds) > 300
          unless on (job, type) jobq_paused
          unless on (job) jobq_paused{type="*"}
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Jobs of type {{ $labels.type }} have been waiting for {{ $value | humanizeDuration }}
          description: "`jobq list --type {{ $labels.type }} --status pending,failed --sort scheduled` lists them, and `jobq why ID` explains why a job isn't running."

      - alert: JobqJobsDie
        # `delta` needs an earlier sample, so the second part covers a type that had no series until its first job died.
        expr: |
          max by (job, type) (delta(jobq_jobs{status="dead"}[15m])) > 0
          or (max by (job, type) (jobq_jobs{status="dead"}) > 0
            unless max by (job, type) (last_over_time(jobq_jobs{status="dead"}[1d] offset 15m)))
        labels: { severity: warning }
        annotations:
          summary: Jobs of type {{ $labels.type }} have died
          description: Dead jobs aren't retried automatically. `jobq list --status dead` shows their errors.

      - alert: JobqAttemptsFail
        # Require five failures, so that one bad job doesn't trigger the alert.
        expr: |
          sum by (job, type) (max by (job, type, outcome) (
            rate(jobq_attempts_total{outcome=~"failed|trapped|timed_out|out_of_fuel|out_of_memory|lost"}[15m])))
          / sum by (job, type) (max by (job, type, outcome) (
            rate(jobq_attempts_total{outcome!~"snoozed|continued|stuck|requeued|cancelled"}[15m]))) > 0.2
          and sum by (job, type) (max by (job, type, outcome) (
            increase(jobq_attempts_total{outcome=~"failed|trapped|timed_out|out_of_fuel|out_of_memory|lost"}[15m]))) >= 5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of attempts of type {{ $labels.type }} are failing"

      - alert: JobqPluginBroken
        expr: max by (job, type, state) (jobq_plugins{state=~"broken|refused|missing"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The plugin for type {{ $labels.type }} is {{ $labels.state }}
          description: "`jobq plugin list` shows the reason. An earlier version may still be serving."

      - alert: JobqDiskFull
        expr: min by (job, instance) (jobq_disk_free_bytes) < 200e6
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The database disk on {{ $labels.instance }} has {{ $value | humanize1024 }}B left
          description: Once the disk is full, jobs can't be enqueued, run or recorded.

      - alert: JobqWritesFail
        expr: sum by (job, instance) (increase(jobq_failed_writes_total[5m])) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} can't write to the database"
          description: Jobs can't start, and results can't be recorded yet. Check `/readyz` and the log for the cause.

      - alert: JobqFailing
        expr: max by (job, instance) (jobq_failing) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Claims or writes on {{ $labels.instance }} keep failing
          description: Check the daemon's log for the error.

      - alert: JobqJobsSetAside
        expr: max by (job) (jobq_set_aside_jobs) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The database rejects updates to {{ $value }} jobs
          description: The daemon's log names the jobs, and `jobq why ID` shows the error.

      - alert: JobqJobsStuck
        # Jobs are stuck for a moment during a rollout.
        expr: max by (job, type) (jobq_stuck_jobs) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The code of {{ $labels.type }} doesn't fit the history of {{ $value }} jobs
          description: Restore the old code, or guard the change with `patched`. The jobs are dead after seven days.

      - alert: JobqWritesSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(jobq_write_seconds_bucket[5m]))) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The p99 write latency on {{ $labels.instance }} is over one second
          description: The disk is slow, or another process is holding the database lock.
