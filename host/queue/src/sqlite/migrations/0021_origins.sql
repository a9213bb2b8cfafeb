ALTER TABLE "jobs" ADD COLUMN enqueued_by TEXT;

-- The follow-ups of each job.
CREATE INDEX "jobs__enqueued_by" ON "jobs" (enqueued_by) WHERE enqueued_by IS NOT NULL;

-- The jobs of each schedule.
CREATE INDEX "jobs__scheduled_by" ON "jobs" (json_extract(tags, '$."jobq.schedule"'), type)
  WHERE json_extract(tags, '$."jobq.schedule"') IS NOT NULL;

ALTER TABLE "jobs__attempts" ADD COLUMN worker TEXT;

ALTER TABLE "jobs__daemons" ADD COLUMN external_workers TEXT NOT NULL DEFAULT '[]';
