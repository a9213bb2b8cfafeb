-- Upgrades a queue from jobq 0.4.0.

-- The old check let an array of strings pass as a tag's value. jobq showed such a value as text, which it now becomes.
UPDATE "jobs" SET tags = (SELECT jsonb_object_agg(key, value) FROM jsonb_each_text(tags))
WHERE tags @? 'strict $.* ? (@.type() != "string")';

ALTER TABLE "jobs"
  DROP CONSTRAINT "tags must be a JSON object of strings, or be NULL",
  ADD CONSTRAINT "tags must be a JSON object of strings, or be NULL"
    CHECK (jsonb_typeof(tags) = 'object' AND NOT tags @? 'strict $.* ? (@.type() != "string")');

UPDATE "jobs__schedules" SET next_at = greatest('2001-09-09 01:46:40+00', least(next_at, '5138-11-16 09:46:39.999+00'))
WHERE next_at NOT BETWEEN '2001-09-09 01:46:40+00' AND '5138-11-16 09:46:39.999+00';

ALTER TABLE "jobs__schedules" ADD CONSTRAINT "next_at must be between 2001 and 5138, or be NULL"
  CHECK (next_at BETWEEN '2001-09-09 01:46:40+00' AND '5138-11-16 09:46:39.999+00');

ALTER TABLE "jobs__schedules" ADD COLUMN deployed_with text COLLATE "C";

-- A schedule belongs to the project of its type if a release has changed both, and only releases have changed it since.
WITH releases AS MATERIALIZED (SELECT released_at, number, contents::json FROM "jobs__releases" WHERE contents LIKE '{"%}'),
changes AS (SELECT * FROM releases, json_array_elements(contents -> 'schedules') AS change (change))
UPDATE "jobs__schedules" AS schedule SET deployed_with = type
WHERE source = 'sql'
AND EXISTS (
  SELECT 1 FROM changes, json_array_elements(contents -> 'types') AS deployed
  WHERE change ->> 'name' = schedule.name AND deployed ->> 'name' = schedule.type)
AND (
  SELECT (change #>> '{after,job_type}', change #>> '{after,payload}', change #>> '{after,cron}', change #>> '{after,every_ms}')
    IS NOT DISTINCT FROM (schedule.type, schedule.payload::text, schedule.cron, schedule.every_ms::text)
  FROM changes WHERE change ->> 'name' = schedule.name ORDER BY released_at DESC, number DESC LIMIT 1);

ALTER TABLE "jobs__steps" ADD COLUMN begun_after bigint, ADD COLUMN file_changes text;

CREATE TABLE "jobs__aliases" (id text COLLATE "C" PRIMARY KEY, seq bigint NOT NULL);

CREATE INDEX "{jobs}__aliased" ON "jobs__aliases" (seq);

CREATE OR REPLACE FUNCTION "jobs__signal"() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job record;
  step record;
  first text;
  -- Replacing each match with its group removes the whitespace outside strings.
  token CONSTANT text := E'("(?:[^"\\\\]|\\\\.)*")|\\s+';
BEGIN
  IF tg_relid <> '"jobs__signals"'::regclass THEN RAISE insufficient_privilege; END IF;
  SELECT status, lease INTO job FROM "jobs" WHERE seq = new.seq FOR NO KEY UPDATE;
  IF NOT found THEN RAISE check_violation USING MESSAGE = 'there is no such job'; END IF;
  -- A signal that the job has already received is refused by the primary key.
  SELECT value INTO first FROM "jobs__signals" WHERE seq = new.seq AND name = new.name;
  IF regexp_replace(first, token, E'\\1', 'g') = regexp_replace(new.value::text, token, E'\\1', 'g') THEN RETURN new; END IF;
  IF job.status IN ('completed', 'cancelled') THEN RAISE check_violation USING MESSAGE = 'the job has finished'; END IF;
  IF first IS NOT NULL THEN
    RAISE check_violation USING MESSAGE = 'the job already has this signal, with another value';
  END IF;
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

CREATE OR REPLACE FUNCTION "jobs__forget"() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  holder record;
  parent_seq bigint;
BEGIN
  IF tg_relid <> '"jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  FOR holder IN SELECT type, unique_key FROM gone WHERE completed_at IS NULL AND unique_key IS NOT NULL LOOP
    UPDATE "jobs" SET unique_key = next_key, next_key = NULL WHERE next_key = holder.unique_key AND type = holder.type;
  END LOOP;
  FOR parent_seq IN
    SELECT DISTINCT after.parent FROM "jobs__after" AS after
    WHERE after.seq IN (SELECT seq FROM gone WHERE started_at IS NOT NULL)
      AND after.state IN ('met', 'waived') AND NOT after.awaited
      AND (SELECT status FROM "jobs" WHERE seq = after.parent) IN ('dead', 'cancelled')
  LOOP
    UPDATE "jobs" SET acted_on = true WHERE seq = parent_seq AND completed_at IS NOT NULL;
  END LOOP;
  DELETE FROM "jobs__attempts" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "jobs__logs" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "jobs__steps" WHERE seq IN (SELECT seq FROM gone WHERE has_steps);
  DELETE FROM "jobs__changes" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "jobs__aliases" WHERE seq IN (SELECT seq FROM gone WHERE coalesce(unique_key, next_key) IS NOT NULL);
  DELETE FROM "jobs__after" WHERE seq IN (SELECT seq FROM gone);
  -- A missing parent would otherwise count as one that hasn't completed.
  UPDATE "jobs__after" SET any_end = true, state = 'waiting'
  WHERE parent IN (SELECT seq FROM gone WHERE status = 'completed') AND state IN ('waiting', 'broken', 'waived');
  INSERT INTO "jobs__changed_parents" (parent)
  SELECT seq FROM gone WHERE EXISTS (SELECT 1 FROM "jobs__after" WHERE parent = gone.seq);
  INSERT INTO "jobs__counted" (completed)
  SELECT -count(*) FROM gone JOIN "jobs__counted" AS counted
    ON (gone.completed_at, gone.seq) <= (counted.completed_at, counted.seq)
  WHERE status = 'completed' HAVING count(*) > 0;
  RETURN NULL;
END $$;
