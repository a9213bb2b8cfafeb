# Tests of alerts.yml: promtool test rules docs/monitoring/alerts.test.yml

rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: two daemons report the same queue, in which everything goes well
    interval: 1m
    input_series:
      - { series: 'jobq_daemons{job="jobq", instance="a"}', values: "2x60" }
      - { series: 'jobq_daemons{job="jobq", instance="b"}', values: "2x60" }
      - { series: 'jobq_oldest_due_age_seconds{job="jobq", instance="a", type="mail"}', values: "0x60" }
      - { series: 'jobq_jobs{job="jobq", instance="a", type="mail", status="dead"}', values: "3x60" }
      - { series: 'jobq_attempts_total{job="jobq", instance="a", type="mail", outcome="completed"}', values: "0+90x60" }
      - { series: 'jobq_attempts_total{job="jobq", instance="b", type="mail", outcome="completed"}', values: "0+90x60" }
      - { series: 'jobq_attempts_total{job="jobq", instance="a", type="mail", outcome="failed"}', values: "0+10x60" }
      - { series: 'jobq_plugins{job="jobq", instance="a", type="mail", state="serving"}', values: "2x60" }
    alert_rule_test:
      - { eval_time: 50m, alertname: JobqNotRunning }
      - { eval_time: 50m, alertname: JobqJobsWait }
      - { eval_time: 50m, alertname: JobqJobsDie }
      - { eval_time: 50m, alertname: JobqAttemptsFail }
      - { eval_time: 50m, alertname: JobqPluginBroken }

  - name: no daemon is responding
    interval: 1m
    input_series:
      - { series: 'up{job="jobq"}', values: "0x60" }
    alert_rule_test:
      - eval_time: 10m
        alertname: JobqNotRunning
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: No jobq daemon is responding
              description: Jobs are accepted but don't run. Check `systemctl status jobq`.

  - name: jobs wait, fail and die
    interval: 1m
    input_series:
      - { series: 'jobq_oldest_due_age_seconds{job="jobq", instance="a", type="mail"}', values: "0+60x60" }
      - { series: 'jobq_attempts_total{job="jobq", instance="a", type="mail", outcome="completed"}', values: "0+50x60" }
      - { series: 'jobq_attempts_total{job="jobq", instance="a", type="mail", outcome="trapped"}', values: "0+50x60" }
      - { series: 'jobq_jobs{job="jobq", instance="a", type="mail", status="dead"}', values: "0x30 1x30" }
    alert_rule_test:
      - eval_time: 15m
        alertname: JobqJobsWait
        exp_alerts:
          - exp_labels: { severity: critical, job: jobq, type: mail }
            exp_annotations:
              summary: Jobs of type mail have been waiting for 15m 0s
              description: "`jobq list --type mail --status pending,failed --sort scheduled` lists them, and `jobq why ID` explains why a job isn't running."
      - eval_time: 40m
        alertname: JobqAttemptsFail
        exp_alerts:
          - exp_labels: { severity: warning, job: jobq, type: mail }
            exp_annotations: { summary: 50% of attempts of type mail are failing }
      - eval_time: 40m
        alertname: JobqJobsDie
        exp_alerts:
          - exp_labels: { severity: warning, job: jobq, type: mail }
            exp_annotations:
              summary: Jobs of type mail have died
              description: Dead jobs aren't retried automatically. `jobq list --status dead` shows their errors.

  - name: the first job of a type that is known dies
    interval: 1m
    input_series:
      - { series: 'jobq_jobs{job="jobq", instance="a", type="mail", status="dead"}', values: "0x30 1x90" }
    alert_rule_test:
      - { eval_time: 30m, alertname: JobqJobsDie }
      - eval_time: 32m
        alertname: JobqJobsDie
        exp_alerts: [&died {
          exp_labels: { severity: warning, job: jobq, type: mail },
          exp_annotations: {
            summary: Jobs of type mail have died,
            description: "Dead jobs aren't retried automatically. `jobq list --status dead` shows their errors." } }]

  - name: a type appears with a dead job
    interval: 1m
    input_series:
      - { series: 'jobq_jobs{job="jobq", instance="a", type="mail", status="dead"}', values: "_x30 1x90" }
    alert_rule_test:
      - { eval_time: 32m, alertname: JobqJobsDie, exp_alerts: [*died] }
      - { eval_time: 50m, alertname: JobqJobsDie }

  - name: the daemon was away for an hour, while nothing died
    interval: 1m
    input_series:
      - { series: 'jobq_jobs{job="jobq", instance="a", type="mail", status="dead"}', values: "1x30 _x60 1x60" }
    alert_rule_test:
      - { eval_time: 95m, alertname: JobqJobsDie }

  - name: one type is paused, another waits
    interval: 1m
    input_series:
      - { series: 'jobq_oldest_due_age_seconds{job="jobq", instance="a", type="webhook"}', values: "0+60x60" }
      - { series: 'jobq_paused{job="jobq", instance="a", type="webhook"}', values: "1x60" }
      - { series: 'jobq_oldest_due_age_seconds{job="jobq", instance="a", type="mail"}', values: "0+60x60" }
    alert_rule_test:
      - eval_time: 15m
        alertname: JobqJobsWait
        exp_alerts:
          - exp_labels: { severity: critical, job: jobq, type: mail }
            exp_annotations:
              summary: Jobs of type mail have been waiting for 15m 0s
              description: "`jobq list --type mail --status pending,failed --sort scheduled` lists them, and `jobq why ID` explains why a job isn't running."

  - name: all types are paused
    interval: 1m
    input_series:
      - { series: 'jobq_oldest_due_age_seconds{job="jobq", instance="a", type="mail"}', values: "0+60x60" }
      - { series: 'jobq_paused{job="jobq", instance="a", type="*"}', values: "1x60" }
    alert_rule_test:
      - { eval_time: 15m, alertname: JobqJobsWait }

  - name: one job fails, all three of its attempts
    interval: 1m
    input_series:
      - { series: 'jobq_attempts_total{job="jobq", instance="a", type="mail", outcome="completed"}', values: "0x60" }
      - { series: 'jobq_attempts_total{job="jobq", instance="a", type="mail", outcome="failed"}', values: "0x10 1 2 3x60" }
    alert_rule_test:
      - { eval_time: 22m, alertname: JobqAttemptsFail }

  - name: the disk becomes full, and writes fail until there is space again
    interval: 1m
    input_series:
      - { series: 'jobq_disk_free_bytes{job="jobq", instance="a"}', values: "5000000000x9 0x9 5000000000x20" }
      - { series: 'jobq_failed_writes_total{job="jobq", instance="a"}', values: "0x9 2+12x9 120x20" }
    alert_rule_test:
      - { eval_time: 9m, alertname: JobqDiskFull }
      - { eval_time: 9m, alertname: JobqWritesFail }
      - eval_time: 12m
        alertname: JobqDiskFull
        exp_alerts:
          - exp_labels: { severity: critical, job: jobq, instance: a }
            exp_annotations:
              summary: The database disk on a has 0B left
              description: Once the disk is full, jobs can't be enqueued, run or recorded.
      - eval_time: 12m
        alertname: JobqWritesFail
        exp_alerts:
          - exp_labels: { severity: critical, job: jobq, instance: a }
            exp_annotations:
              summary: a can't write to the database
              description: Jobs can't start, and results can't be recorded yet. Check `/readyz` and the log for the cause.
      - { eval_time: 30m, alertname: JobqDiskFull }
      - { eval_time: 30m, alertname: JobqWritesFail }

  - name: jobs are stuck during a rollout, and others stay stuck
    interval: 1m
    input_series:
      - { series: 'jobq_stuck_jobs{job="jobq", instance="a", type="refund"}', values: "5x4 0x20" }
      - { series: 'jobq_stuck_jobs{job="jobq", instance="a", type="checkout"}', values: "3x25" }
    alert_rule_test:
      - { eval_time: 3m, alertname: JobqJobsStuck }
      - eval_time: 20m
        alertname: JobqJobsStuck
        exp_alerts:
          - exp_labels: { severity: warning, job: jobq, type: checkout }
            exp_annotations:
              summary: The code of checkout doesn't fit the history of 3 jobs
              description: Restore the old code, or guard the change with `patched`. The jobs are dead after seven days.

  - name: a trigger rejects all claims for five minutes, and two jobs for longer
    interval: 1m
    input_series:
      - { series: 'jobq_failing{job="jobq", instance="a"}', values: "1x4 0x20" }
      - { series: 'jobq_set_aside_jobs{job="jobq", instance="a"}', values: "2x25" }
    alert_rule_test:
      - eval_time: 2m
        alertname: JobqFailing
        exp_alerts:
          - exp_labels: { severity: critical, job: jobq, instance: a }
            exp_annotations:
              summary: Claims or writes on a keep failing
              description: Check the daemon's log for the error.
      - { eval_time: 2m, alertname: JobqJobsSetAside }
      - { eval_time: 12m, alertname: JobqFailing }
      - eval_time: 12m
        alertname: JobqJobsSetAside
        exp_alerts:
          - exp_labels: { severity: warning, job: jobq }
            exp_annotations:
              summary: The database rejects updates to 2 jobs
              description: The daemon's log names the jobs, and `jobq why ID` shows the error.
