# Alert rules for Prometheus. Copy the file, change the limits to yours, and name it in `rule_files`.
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
          description: Jobs are accepted but don't run. Look at `systemctl status jobq`.

      - alert: JobqJobsWait
        # Paused types wait on purpose; `*` stands for all.
        expr: |
          max by (job, type) (jobq_oldest_due_age_seconds) > 300
          unless on (job, type) jobq_paused
          unless on (job) jobq_paused{type="*"}
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Jobs of the type {{ $labels.type }} have been waiting for {{ $value | humanizeDuration }}
          description: "`jobq list --type {{ $labels.type }} --status pending,failed --sort scheduled` shows them, and `jobq why ID` says why one doesn't run."

      - alert: JobqJobsDie
        # The second part is for a type that had no series until its first job died: `delta` needs a sample from before.
        expr: |
          max by (job, type) (delta(jobq_jobs{status="dead"}[15m])) > 0
          or (max by (job, type) (jobq_jobs{status="dead"}) > 0
            unless max by (job, type) (last_over_time(jobq_jobs{status="dead"}[1d] offset 15m)))
        labels: { severity: warning }
        annotations:
          summary: Jobs of the type {{ $labels.type }} have died
          description: They don't run again by themselves. `jobq list --status dead` shows their errors.

      - alert: JobqAttemptsFail
        # At least five, so that one bad job is no alert.
        expr: |
          sum by (job, type) (max by (job, type, outcome) (
            rate(jobq_attempts_total{outcome=~"failed|trapped|timed_out|out_of_fuel|out_of_memory|lost"}[15m])))
          / sum by (job, type) (max by (job, type, outcome) (
            rate(jobq_attempts_total{outcome!~"snoozed|given_back|cancelled"}[15m]))) > 0.2
          and sum by (job, type) (max by (job, type, outcome) (
            increase(jobq_attempts_total{outcome=~"failed|trapped|timed_out|out_of_fuel|out_of_memory|lost"}[15m]))) >= 5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the attempts of the type {{ $labels.type }} fail"

      - alert: JobqPluginBroken
        expr: max by (job, type, state) (jobq_plugins{state=~"broken|refused|missing"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The plugin of the type {{ $labels.type }} is {{ $labels.state }}
          description: "`jobq plugin list` says why. An earlier version may still serve."

      - alert: JobqVersionQuarantined
        expr: |
          max by (job, type) (delta(jobq_plugin_versions{state="quarantined"}[1h])) > 0
          or (max by (job, type) (jobq_plugin_versions{state="quarantined"}) > 0
            unless max by (job, type) (last_over_time(jobq_plugin_versions{state="quarantined"}[1d] offset 1h)))
        labels: { severity: warning }
        annotations:
          summary: A new version of the plugin of {{ $labels.type }} crashed and was rolled back

      - alert: JobqDiskFull
        expr: min by (job, instance) (jobq_disk_free_bytes) < 200e6
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The disk of the database of {{ $labels.instance }} has {{ $value | humanize1024 }}B left
          description: On a full disk, no job can be enqueued, run or recorded.

      - alert: JobqWritesFail
        expr: sum by (job, instance) (increase(jobq_failed_writes_total[5m])) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} can't write to the database"
          description: Jobs wait, and the outcomes of those that ran wait to be recorded. The `/readyz` response and the log say why.

      - alert: JobqFailing
        expr: max by (job, instance) (jobq_failing) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The claims or writes of {{ $labels.instance }} keep failing
          description: The daemon's log has the error.

      - alert: JobqJobsSetAside
        expr: max by (job) (jobq_set_aside_jobs) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The database rejects updates to {{ $value }} jobs
          description: The daemon's log names the jobs, and `jobq why ID` shows the error.

      - alert: JobqWritesSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(jobq_write_seconds_bucket[5m]))) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: One in a hundred writes of {{ $labels.instance }} takes longer than a second
          description: The disk is slow, or another program holds the lock of the database.
