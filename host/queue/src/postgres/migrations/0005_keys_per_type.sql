-- A unique key belongs to its job type, and schedules no longer use unique keys.

ALTER TABLE "jobs" ADD COLUMN IF NOT EXISTS exclusive_schedule text COLLATE "C";

CREATE UNIQUE INDEX IF NOT EXISTS "{jobs}__exclusive" ON "jobs" (exclusive_schedule)
  WHERE exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed');

-- The key comes first so that a search by key alone can use the index. ON CONFLICT accepts the columns in either order.
DROP INDEX "jobs__key";
CREATE UNIQUE INDEX "{jobs}__key" ON "jobs" (unique_key, type)
  WHERE unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed');

-- Unfinished jobs of schedules had the key `schedule:NAME`. A job of another type, or one that is due too late, only took it.
UPDATE "jobs" AS job SET exclusive_schedule = schedule.name, unique_key = NULL
FROM "jobs__schedules" AS schedule
WHERE unique_key = 'schedule:' || schedule.name AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')
  AND job.type = schedule.type AND overlap = 'skip'
  AND (started_at IS NOT NULL OR scheduled_at <= created_at + jitter_ms * interval '1 millisecond');
