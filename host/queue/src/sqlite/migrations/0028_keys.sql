-- Lets a job keep its unique key when it is replaced, and records which jobs must not be revived automatically.

-- The key that the job takes over when the key's holder finishes. While this is set, unique_key is NULL and the job
-- depends on the holder.
ALTER TABLE "jobs" ADD COLUMN next_key TEXT;

CREATE UNIQUE INDEX "jobs__next_key" ON "jobs" (next_key, type) WHERE next_key IS NOT NULL;

-- Whether another job has acted on this job's being dead or cancelled, and left no dependency that shows it. A manual
-- retry clears it.
ALTER TABLE "jobs" ADD COLUMN acted_on INTEGER NOT NULL DEFAULT 0;

-- The two updates are new. A deleted job passes its key on, and marks the parents whose end it has acted on.
DROP TRIGGER "jobs__forget_dependencies";

CREATE TRIGGER "jobs__forget_dependencies" AFTER DELETE ON "jobs"
WHEN EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = old.seq)
  OR EXISTS (SELECT 1 FROM "jobs__after" WHERE parent = old.seq)
BEGIN
  UPDATE "jobs" SET unique_key = next_key, next_key = NULL
  WHERE old.completed_at IS NULL AND next_key = old.unique_key AND type = old.type;
  UPDATE "jobs" SET acted_on = 1
  WHERE old.started_at IS NOT NULL AND +status IN ('dead', 'cancelled')
    AND seq IN (SELECT parent FROM "jobs__after" WHERE seq = old.seq AND state IN ('met', 'waived') AND NOT awaited);
  DELETE FROM "jobs__after" WHERE seq = old.seq;
  INSERT OR IGNORE INTO "jobs__changed_parents" (parent) VALUES (old.seq);
END;
