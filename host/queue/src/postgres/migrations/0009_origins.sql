-- The id of the job whose handler added this one. That job may have been deleted since.
ALTER TABLE "jobs" ADD COLUMN enqueued_by text;

CREATE INDEX "{jobs}__enqueued_by" ON "jobs" (enqueued_by, seq) WHERE enqueued_by IS NOT NULL;

-- The jobs of each schedule.
CREATE INDEX "{jobs}__scheduled_by" ON "jobs" ((tags ->> 'jobq.schedule'), type, seq)
  WHERE tags ->> 'jobq.schedule' IS NOT NULL;

ALTER TABLE "jobs__attempts" ADD COLUMN worker text;

-- JSON: the external workers that have recently asked the daemon for jobs.
ALTER TABLE "jobs__daemons" ADD COLUMN external_workers text NOT NULL DEFAULT '[]';
