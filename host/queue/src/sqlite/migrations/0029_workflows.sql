-- Lets a handler take the same path in every attempt, and lets a job wait for several things at once.
--
-- waits_for can now also be sleep, with the wake-up time as the deadline. Until a wait has finished, its lease is that
-- of the latest attempt that it suspended, or 0.

-- The place of the step's outcome in the order in which the handler received outcomes. NULL: it has no such place.
ALTER TABLE "jobs__steps" ADD COLUMN turn INTEGER;

-- Why the step failed. finished_at is then set, and value is NULL. The SDK rebuilds the error from the details.
ALTER TABLE "jobs__steps" ADD COLUMN error TEXT;
ALTER TABLE "jobs__steps" ADD COLUMN details TEXT;

-- The step or wait with which the handler went on after the failure. While this is set, the failure is replayed.
ALTER TABLE "jobs__steps" ADD COLUMN caught_by TEXT;

-- How many attempts the step failed in. For a wait: how many of its jobs it found dead or cancelled.
ALTER TABLE "jobs__steps" ADD COLUMN failures INTEGER NOT NULL DEFAULT 0;

-- A JSON array with the ids of the jobs that the step waits for.
ALTER TABLE "jobs__steps" ADD COLUMN awaited TEXT;

-- A JSON object. For each job that the step enqueued but whose unique key was taken, it has the id of the key's holder.
ALTER TABLE "jobs__steps" ADD COLUMN aliases TEXT;

CREATE INDEX "jobs__turns" ON "jobs__steps" (seq, turn) WHERE turn IS NOT NULL;

CREATE INDEX "jobs__uncaught" ON "jobs__steps" (seq, lease) WHERE error IS NOT NULL AND caught_by IS NULL;

UPDATE "jobs__steps" AS step SET awaited = (
  SELECT json_group_array(id) FROM "jobs" WHERE seq IN (SELECT parent FROM "jobs__after" WHERE seq = step.seq AND awaited))
WHERE waits_for = 'jobs' AND finished_at IS NULL;

-- Set if the child waits for other things too. Such a dependency doesn't block the child. The child wakes when all of
-- its dependencies with one number are met.
ALTER TABLE "jobs__after" ADD COLUMN race INTEGER;

DROP INDEX "jobs__parents";
CREATE INDEX "jobs__parents" ON "jobs__after" (seq, state, race);

-- A dead job now accepts signals, also by its key, because it may be retried.
DROP INDEX "jobs__dead";
CREATE INDEX "jobs__dead" ON "jobs" (type, status, unique_key) WHERE status = 'dead';

DROP TRIGGER "jobs__check_signal";

CREATE TRIGGER "jobs__check_signal" BEFORE INSERT ON "jobs__signals" BEGIN
  SELECT CASE
    WHEN NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = new.seq) THEN RAISE(ABORT, 'there is no such job')
    WHEN EXISTS (SELECT 1 FROM "jobs" WHERE seq = new.seq AND status IN ('completed', 'cancelled'))
      THEN RAISE(ABORT, 'the job has finished')
    WHEN EXISTS (SELECT 1 FROM "jobs__signals" WHERE seq = new.seq AND name = new.name) THEN NULL
    WHEN EXISTS (SELECT 1 FROM "jobs__steps" WHERE seq = new.seq AND name = new.name AND waits_for = 'signal'
                 AND (finished_at IS NOT NULL OR deadline <= new.sent_at))
      THEN RAISE(ABORT, 'the wait for this signal has timed out')
    WHEN (SELECT count(*) FROM "jobs__signals" WHERE seq = new.seq) >= 100
      THEN RAISE(ABORT, 'too many signals: a job can receive at most 100')
  END;
END;
