-- Stores why a job waits and who cancelled it. Before, a job that waited for its parents was due in the year 5138.

-- Adding a column to a STRICT table checks every row. Rows that are older than the constraints may violate them.
PRAGMA ignore_check_constraints = ON;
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
PRAGMA ignore_check_constraints = OFF;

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
