-- A unique key belongs to its job type, and schedules no longer use unique keys.

-- Adding a column to a STRICT table checks every row. Rows that are older than the constraints may violate them.
PRAGMA ignore_check_constraints = ON;
ALTER TABLE "jobs" ADD COLUMN exclusive_schedule TEXT;

-- Unfinished jobs of schedules had the key `schedule:NAME`. A job of another type, or one that is due too late, only took it.
UPDATE "jobs" AS job SET exclusive_schedule = schedule.name, unique_key = NULL
FROM "jobs__schedules" AS schedule
WHERE unique_key = 'schedule:' || schedule.name AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')
  AND job.type = schedule.type AND overlap = 'skip' AND (started_at IS NOT NULL OR scheduled_at <= created_at + jitter_ms);
PRAGMA ignore_check_constraints = OFF;

CREATE UNIQUE INDEX "jobs__exclusive" ON "jobs" (exclusive_schedule)
  WHERE exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed');

-- The key comes first so that a search by key alone can use the index. ON CONFLICT accepts the columns in either order.
DROP INDEX "jobs__key";
CREATE UNIQUE INDEX "jobs__key" ON "jobs" (unique_key, type)
  WHERE unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed');
