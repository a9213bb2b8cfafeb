-- Lets a handler take the same path in every attempt, and lets a job wait for several things at once.
--
-- waits_for can now also be sleep, with the wake-up time as the deadline. Until a wait has finished, its lease is that
-- of the latest attempt that it suspended, or 0.

-- The place of the step's outcome in the order in which the handler received outcomes. NULL: it has no such place.
ALTER TABLE "jobs__steps" ADD COLUMN turn bigint;

-- Why the step failed. finished_at is then set, and value is NULL. The SDK rebuilds the error from the details.
ALTER TABLE "jobs__steps" ADD COLUMN error text;
ALTER TABLE "jobs__steps" ADD COLUMN details text;

-- The step or wait with which the handler went on after the failure. While this is set, the failure is replayed.
ALTER TABLE "jobs__steps" ADD COLUMN caught_by text;

-- How many attempts the step failed in. For a wait: how many of its jobs it found dead or cancelled.
ALTER TABLE "jobs__steps" ADD COLUMN failures bigint NOT NULL DEFAULT 0;

-- A JSON array with the ids of the jobs that the step waits for.
ALTER TABLE "jobs__steps" ADD COLUMN awaited text;

-- A JSON object. For each job that the step enqueued but whose unique key was taken, it has the id of the key's holder.
ALTER TABLE "jobs__steps" ADD COLUMN aliases text;

CREATE INDEX "{jobs}__turns" ON "jobs__steps" (seq, turn) WHERE turn IS NOT NULL;

CREATE INDEX "{jobs}__uncaught" ON "jobs__steps" (seq, lease) WHERE error IS NOT NULL AND caught_by IS NULL;

UPDATE "jobs__steps" AS step SET awaited = (
  SELECT coalesce(json_agg(id)::text, '[]')
  FROM "jobs" WHERE seq IN (SELECT parent FROM "jobs__after" WHERE seq = step.seq AND awaited))
WHERE waits_for = 'jobs' AND finished_at IS NULL;

-- Set if the child waits for other things too. Such a dependency doesn't block the child. The child wakes when all of
-- its dependencies with one number are met.
ALTER TABLE "jobs__after" ADD COLUMN race bigint;

DROP INDEX "{schema}"."{jobs}__parents";
CREATE INDEX "{jobs}__parents" ON "jobs__after" (seq, state, race);

-- A dead job now accepts signals, also by its key, because it may be retried.
DROP INDEX "{schema}"."{jobs}__dead";
CREATE INDEX "{jobs}__dead" ON "jobs" (type, unique_key) WHERE status = 'dead';

CREATE OR REPLACE FUNCTION "jobs__signal"() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job record;
  step record;
BEGIN
  IF tg_relid <> '"jobs__signals"'::regclass THEN RAISE insufficient_privilege; END IF;
  SELECT status, lease INTO job FROM "jobs" WHERE seq = new.seq FOR NO KEY UPDATE;
  IF NOT found THEN RAISE check_violation USING MESSAGE = 'there is no such job'; END IF;
  IF job.status IN ('completed', 'cancelled') THEN RAISE check_violation USING MESSAGE = 'the job has finished'; END IF;
  -- A signal whose name the job has already received is refused by the primary key.
  IF EXISTS (SELECT 1 FROM "jobs__signals" WHERE seq = new.seq AND name = new.name) THEN RETURN new; END IF;
  SELECT lease, deadline, finished_at INTO step FROM "jobs__steps" WHERE seq = new.seq AND name = new.name AND waits_for = 'signal';
  IF step.finished_at IS NOT NULL OR step.deadline <= new.sent_at THEN
    RAISE check_violation USING MESSAGE = 'the wait for this signal has timed out';
  END IF;
  IF (SELECT count(*) FROM "jobs__signals" WHERE seq = new.seq) >= 100 THEN
    RAISE check_violation USING MESSAGE = 'too many signals: a job can receive at most 100';
  END IF;
  UPDATE "jobs" SET scheduled_at = new.sent_at, deferred = false
  WHERE seq = new.seq AND status = 'pending' AND scheduled_at > new.sent_at AND lease = step.lease;
  -- Idle daemons poll this sequence to notice the writes of other programs.
  IF found THEN PERFORM nextval('"jobs_seq_seq"'); END IF;
  RETURN new;
END $$;
