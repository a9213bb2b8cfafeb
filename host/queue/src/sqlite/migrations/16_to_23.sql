-- Upgrades a queue to the format of jobq 0.1.0.

-- A unique key belongs to its job type, and schedules no longer use unique keys.

ALTER TABLE "jobs" ADD COLUMN exclusive_schedule TEXT;

-- Unfinished jobs of schedules had the key `schedule:NAME`. A job of another type, or one that is due too late, only took it.
UPDATE "jobs" AS job SET exclusive_schedule = schedule.name, unique_key = NULL
FROM "jobs__schedules" AS schedule
WHERE unique_key = 'schedule:' || schedule.name AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')
  AND job.type = schedule.type AND overlap = 'skip' AND (started_at IS NOT NULL OR scheduled_at <= created_at + jitter_ms);

CREATE UNIQUE INDEX "jobs__exclusive" ON "jobs" (exclusive_schedule)
  WHERE exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed');

-- The key comes first so that a search by key alone can use the index. ON CONFLICT accepts the columns in either order.
DROP INDEX "jobs__key";
CREATE UNIQUE INDEX "jobs__key" ON "jobs" (unique_key, type)
  WHERE unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed');

-- How many daemon crashes have interrupted a job since one of its attempts last ended on its own.

ALTER TABLE "jobs" ADD COLUMN crashes INTEGER NOT NULL DEFAULT 0;

-- Stores why a job waits and who cancelled it. Before, a job that waited for its parents was due in the year 5138.

ALTER TABLE "jobs" ADD COLUMN blocked INTEGER NOT NULL DEFAULT 0;
ALTER TABLE "jobs" ADD COLUMN cancelled_by TEXT;

DROP INDEX "jobs__claim";
DROP INDEX "jobs__grouped";
DROP INDEX "jobs__deferred";
DROP INDEX "jobs__start_by";
DROP INDEX "jobs__children";
DROP TRIGGER "jobs__wait";

-- A job that a parent had cancelled was told by its error. One that was then retried and cancelled by hand kept that error.
UPDATE "jobs" AS job SET cancelled_by = 'parent'
WHERE seq IN (SELECT seq FROM "jobs__after") AND status = 'cancelled' AND scheduled_at = 99999999999999
  AND (error LIKE 'parent % is %' OR error = 'a parent was deleted')
  AND NOT EXISTS (SELECT 1 FROM "jobs__changes" WHERE seq = job.seq AND action = 'cancelled' AND time >= job.completed_at);

UPDATE "jobs" AS job SET scheduled_at = coalesce((SELECT min(due_at) FROM "jobs__after" WHERE seq = job.seq), scheduled_at)
WHERE seq IN (SELECT seq FROM "jobs__after") AND scheduled_at = 99999999999999;

ALTER TABLE "jobs__after" ADD COLUMN word TEXT NOT NULL DEFAULT 'waiting' CHECK (word IN ('waiting', 'met', 'broken', 'waived'));
UPDATE "jobs__after" AS after SET word = CASE
  WHEN state = 1 AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = after.parent AND completed_at IS NULL) THEN 'met'
  WHEN state = 2 AND EXISTS (SELECT 1 FROM "jobs" WHERE seq = after.seq AND completed_at IS NOT NULL) THEN 'broken'
  WHEN state = 2 AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = after.parent AND completed_at IS NULL) THEN 'waived'
  ELSE 'waiting' END;
ALTER TABLE "jobs__after" DROP COLUMN due_at;
ALTER TABLE "jobs__after" DROP COLUMN state;
ALTER TABLE "jobs__after" RENAME COLUMN word TO state;

UPDATE "jobs" SET blocked = 1 WHERE seq IN (SELECT seq FROM "jobs__after" WHERE state = 'waiting');

CREATE INDEX "jobs__claim" ON "jobs" (type, priority DESC, scheduled_at, seq, status, group_key)
  WHERE status IN ('pending', 'failed') AND group_key IS NULL AND (deferred = 0 AND blocked = 0);

CREATE INDEX "jobs__grouped" ON "jobs" (type, priority DESC, group_key, scheduled_at, seq, status)
  WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND (deferred = 0 AND blocked = 0);

CREATE INDEX "jobs__deferred" ON "jobs" (type, scheduled_at, seq, status)
  WHERE status IN ('pending', 'failed') AND (deferred = 1 AND blocked = 0);

CREATE INDEX "jobs__blocked" ON "jobs" (type, scheduled_at, seq, status)
  WHERE status IN ('pending', 'failed') AND blocked = 1;

CREATE INDEX "jobs__start_by" ON "jobs" (start_by)
  WHERE start_by IS NOT NULL AND status = 'pending' AND started_at IS NULL AND blocked = 0;

CREATE INDEX "jobs__children" ON "jobs__after" (parent, state, seq);

CREATE INDEX "jobs__parents" ON "jobs__after" (seq, state);

CREATE INDEX "jobs__backward" ON "jobs__after" (parent, seq) WHERE seq <= parent AND state = 'waiting';

CREATE TRIGGER "jobs__wait" AFTER INSERT ON "jobs__after" BEGIN
  UPDATE "jobs" SET blocked = 1 WHERE seq = new.seq AND blocked = 0;
  INSERT OR IGNORE INTO "jobs__changed_parents" (parent) VALUES (new.parent);
END;

ALTER TABLE "jobs__rates" ADD COLUMN updated_at INTEGER NOT NULL DEFAULT 0;
CREATE INDEX "jobs__rate_updated" ON "jobs__rates" (updated_at);

-- Jobs whose rows the database refuses to change, for example because of an application's trigger.
CREATE TABLE "jobs__set_aside" (
  seq        INTEGER PRIMARY KEY,
  since      INTEGER NOT NULL,
  retry_at   INTEGER NOT NULL,
  is_skipped INTEGER NOT NULL,                        -- 0 once retry_at has passed
  error      TEXT NOT NULL
) STRICT;

-- The responses to enqueue requests that had an idempotency key.
CREATE TABLE "jobs__requests" (
  key        BLOB NOT NULL UNIQUE,                    -- SHA-256 of the client's name and its key
  body       BLOB NOT NULL,                           -- SHA-256 of the request
  created_at INTEGER NOT NULL,
  response   TEXT NOT NULL
) STRICT;

CREATE INDEX "jobs__request_age" ON "jobs__requests" (created_at);

ALTER TABLE "jobs__daemons" ADD COLUMN failure TEXT;
ALTER TABLE "jobs__daemons" ADD COLUMN schedules TEXT NOT NULL DEFAULT '';

ALTER TABLE "jobs__hooks" ADD COLUMN late_types TEXT NOT NULL DEFAULT '';
ALTER TABLE "jobs__hooks" DROP COLUMN is_late;

ALTER TABLE "jobs" ADD COLUMN enqueued_by TEXT;

-- The follow-ups of each job.
CREATE INDEX "jobs__enqueued_by" ON "jobs" (enqueued_by) WHERE enqueued_by IS NOT NULL;

-- The jobs of each schedule.
CREATE INDEX "jobs__scheduled_by" ON "jobs" (json_extract(tags, '$."jobq.schedule"'), type)
  WHERE json_extract(tags, '$."jobq.schedule"') IS NOT NULL;

ALTER TABLE "jobs__attempts" ADD COLUMN worker TEXT;

ALTER TABLE "jobs__daemons" ADD COLUMN external_workers TEXT NOT NULL DEFAULT '[]';

-- Only a new table has its payload last. Moving the column would mean rebuilding the table.
ALTER TABLE "jobs" ADD COLUMN padding TEXT DEFAULT
  '                                                                                                                                ';

ALTER TABLE "jobs__steps" ADD COLUMN waits_for TEXT;
ALTER TABLE "jobs__steps" ADD COLUMN deadline INTEGER;

ALTER TABLE "jobs__after" ADD COLUMN awaited INTEGER NOT NULL DEFAULT 0;

-- Signals. An application sends one by inserting seq, name and value.
CREATE TABLE "jobs__signals" (
  seq     INTEGER NOT NULL,
  name    TEXT NOT NULL CONSTRAINT "name must have 1 to 128 bytes without NUL"
    CHECK (length(CAST(name AS BLOB)) BETWEEN 1 AND 128 AND instr(name, char(0)) = 0),
  sent_at INTEGER NOT NULL DEFAULT (CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER)),
  sent_by TEXT,
  value   TEXT NOT NULL DEFAULT 'null' CONSTRAINT "value must be JSON text of at most 256 KiB, without NUL"
    CHECK (length(CAST(value AS BLOB)) <= 262144 AND json_valid(value) AND instr(value, char(0)) = 0),
  PRIMARY KEY (seq, name)
) STRICT;

-- A duplicate passes these checks, and is left to the primary key.
CREATE TRIGGER "jobs__check_signal" BEFORE INSERT ON "jobs__signals" BEGIN
  SELECT CASE
    WHEN NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = new.seq) THEN RAISE(ABORT, 'there is no such job')
    WHEN EXISTS (SELECT 1 FROM "jobs" WHERE seq = new.seq AND completed_at IS NOT NULL)
      THEN RAISE(ABORT, 'the job has finished')
    WHEN EXISTS (SELECT 1 FROM "jobs__signals" WHERE seq = new.seq AND name = new.name) THEN NULL
    WHEN EXISTS (SELECT 1 FROM "jobs__steps" WHERE seq = new.seq AND name = new.name AND waits_for = 'signal'
                 AND (finished_at IS NOT NULL OR deadline <= new.sent_at))
      THEN RAISE(ABORT, 'the wait for this signal has timed out')
    WHEN (SELECT count(*) FROM "jobs__signals" WHERE seq = new.seq) >= 100
      THEN RAISE(ABORT, 'too many signals: a job can receive at most 100')
  END;
END;

CREATE TRIGGER "jobs__wake" AFTER INSERT ON "jobs__signals" BEGIN
  UPDATE "jobs" SET scheduled_at = new.sent_at, deferred = 0
  WHERE seq = new.seq AND status = 'pending' AND scheduled_at > new.sent_at AND lease = (
    SELECT lease FROM "jobs__steps" WHERE seq = new.seq AND name = new.name AND waits_for = 'signal' AND finished_at IS NULL);
END;

CREATE TRIGGER "jobs__forget_signals" AFTER DELETE ON "jobs" BEGIN
  DELETE FROM "jobs__signals" WHERE seq = old.seq;
END;
