ALTER TABLE "jobs__steps"
  ADD COLUMN waits_for text COLLATE "C",              -- signal or jobs, if the step is a wait
  ADD COLUMN deadline timestamptz(3);                 -- when a wait for a signal times out; NULL: never

-- Whether the child's handler added the dependency, for the duration of a wait.
ALTER TABLE "jobs__after" ADD COLUMN awaited boolean NOT NULL DEFAULT false;

-- Whether the job was due later when jobq last looked. It keeps the round-robin from visiting groups that have nothing due.
ALTER TABLE "jobs" ADD COLUMN deferred boolean NOT NULL DEFAULT false;

DROP INDEX "jobs__grouped";
CREATE INDEX "{jobs}__grouped" ON "jobs" (type, priority DESC, group_key, scheduled_at, seq) INCLUDE (status)
  WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND NOT deferred AND NOT blocked;
CREATE INDEX "{jobs}__deferred" ON "jobs" (type, scheduled_at, seq) INCLUDE (status)
  WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND deferred AND NOT blocked;

-- Signals. An application sends one by inserting seq, name and value.
CREATE TABLE "jobs__signals" (
  seq     bigint NOT NULL,
  name    text COLLATE "C" NOT NULL
          CONSTRAINT "name must have 1 to 128 bytes" CHECK (octet_length(name) BETWEEN 1 AND 128),
  sent_at timestamptz(3) NOT NULL DEFAULT date_trunc('milliseconds', clock_timestamp()),
  sent_by text,
  value   json NOT NULL DEFAULT 'null'
          CONSTRAINT "value must have at most 256 KiB" CHECK (octet_length(value::text) <= 262144),
  PRIMARY KEY (seq, name)
);

-- Checks a signal and wakes its job. The lock orders it against the job's wait, its timeout and the end of its attempt.
CREATE FUNCTION "jobs__signal"() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job record;
  step record;
BEGIN
  IF tg_relid <> '"jobs__signals"'::regclass THEN RAISE insufficient_privilege; END IF;
  SELECT completed_at, lease INTO job FROM "jobs" WHERE seq = new.seq FOR NO KEY UPDATE;
  IF NOT found THEN RAISE check_violation USING MESSAGE = 'there is no such job'; END IF;
  IF job.completed_at IS NOT NULL THEN RAISE check_violation USING MESSAGE = 'the job has finished'; END IF;
  -- A duplicate is left to the primary key.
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
CREATE TRIGGER "{jobs}__signal" BEFORE INSERT ON "jobs__signals" FOR EACH ROW EXECUTE FUNCTION "jobs__signal"();

CREATE FUNCTION "jobs__drop_signals"() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF tg_relid <> '"jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  DELETE FROM "jobs__signals" WHERE seq IN (SELECT seq FROM gone);
  RETURN NULL;
END $$;
CREATE TRIGGER "{jobs}__drop_signals" AFTER DELETE ON "jobs" REFERENCING OLD TABLE AS gone
  FOR EACH STATEMENT EXECUTE FUNCTION "jobs__drop_signals"();

REVOKE EXECUTE ON FUNCTION "jobs__signal"(), "jobs__drop_signals"() FROM PUBLIC;
