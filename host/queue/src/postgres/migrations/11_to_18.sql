-- Upgrades a queue from jobq 0.1.0 to 0.2.0.

-- Renames the outcome `given_back` to `requeued`, and the column for a paused daemon to match.

-- This reads every attempt once, but writes only the few that were requeued, and doesn't block enqueues. No other table
-- has the word: the activity table stores outcomes as numbers, and trials record only failures.
UPDATE "jobs__attempts" SET outcome = 'requeued' WHERE outcome = 'given_back';

ALTER TABLE "jobs__daemons" RENAME COLUMN drained_at TO paused_at;

-- Records which jobs have untrusted input, and simplifies trials: one completed job now ends them.

-- Whether the job was enqueued, replaced or signalled by someone who may not take its handler out of service. A
-- constant default doesn't rewrite the table.
ALTER TABLE "jobs" ADD COLUMN untrusted boolean NOT NULL DEFAULT false;

UPDATE "jobs__versions" SET state = 'good' WHERE state = 'trial' AND good > 0;
DELETE FROM "jobs__spent" WHERE (type, digest) IN (SELECT type, digest FROM "jobs__versions" WHERE state = 'good');

ALTER TABLE "jobs__versions" DROP COLUMN good, DROP COLUMN returned, DROP COLUMN all_bad_jobs;

-- The bad attempts of the trial, on jobs with trusted and with untrusted input. Only the former count against it.
ALTER TABLE "jobs__versions" RENAME COLUMN bad_in_a_row TO bad_attempts;
ALTER TABLE "jobs__versions" ADD COLUMN bad_untrusted bigint NOT NULL DEFAULT 0;

-- Finds the attempts in which the sandbox denied something, without reading their whole logs.
CREATE INDEX "{jobs}__denials" ON "jobs__logs" (seq, lease) WHERE level = 'denial';

-- Lets `jobq reload` reach the daemons, and lets them report the state of their settings.

ALTER TABLE "jobs__daemons"
  ADD COLUMN requested_reloads bigint NOT NULL DEFAULT 0, -- how many reloads have been requested from the daemon
  ADD COLUMN settings text NOT NULL DEFAULT '{}';         -- JSON: the outcome of the daemon's latest reload

-- Stores the rules of each attempt, so that a daemon with other settings can end it.

-- The rules are JSON, and are valid only while the job is running.
ALTER TABLE "jobs" ADD COLUMN rules text;

-- Lets a job keep its unique key when it is replaced, and records which jobs must not be revived automatically.

-- The key that the job takes over when the key's holder finishes. While this is set, unique_key is NULL and the job
-- depends on the holder.
ALTER TABLE "jobs" ADD COLUMN next_key text COLLATE "C";

CREATE UNIQUE INDEX "{jobs}__next_key" ON "jobs" (next_key, type) WHERE next_key IS NOT NULL;

-- Whether another job has acted on this job's being dead or cancelled, and left no dependency that shows it. A manual
-- retry clears it.
ALTER TABLE "jobs" ADD COLUMN acted_on boolean NOT NULL DEFAULT false;

-- The two loops are new. A deleted job passes its key on, and marks the parents whose end it has acted on. They rarely
-- find a row, and updating one row at a time keeps the planner from scanning the table.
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
  DELETE FROM "jobs__after" WHERE seq IN (SELECT seq FROM gone);
  INSERT INTO "jobs__changed_parents" (parent)
  SELECT seq FROM gone WHERE EXISTS (SELECT 1 FROM "jobs__after" WHERE parent = gone.seq);
  INSERT INTO "jobs__counted" (completed)
  SELECT -count(*) FROM gone JOIN "jobs__counted" AS counted
    ON (gone.completed_at, gone.seq) <= (counted.completed_at, counted.seq)
  WHERE status = 'completed' HAVING count(*) > 0;
  RETURN NULL;
END $$;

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

-- Replaces pushed plugins with deployments, and keeps each type's usage.

-- The latest ten versions of each deployed job type.
CREATE TABLE "jobs__deployments" (
  type           text COLLATE "C" NOT NULL,
  number         bigint NOT NULL,                     -- counts the type's versions, from 1
  digest         bytea NOT NULL,                      -- of the code, settings and secrets; see the versions table
  deployed_at    timestamptz(3) NOT NULL,
  deployed_by    text NOT NULL,
  extension      text NOT NULL,                       -- js, ts, py, pyz or wasm
  code_digest    bytea NOT NULL,                      -- SHA-256 of the code
  settings       text,                                -- a JSON object. NULL: it was pushed, and jobq.toml has them
  secret_names   text NOT NULL,                       -- separated by spaces
  sealed_secrets bytea NOT NULL,                      -- encrypted with a key that only the daemons have
  code           bytea NOT NULL,
  PRIMARY KEY (type, number)
);

-- A pushed script follows a line with a NUL, `jobq script .` and its extension.
INSERT INTO "jobs__deployments"
SELECT name, 1, digest, pushed_at, pushed_by,
       CASE WHEN header = 0 THEN 'wasm' ELSE convert_from(substr(content, 15, header - 15), 'UTF8') END,
       digest, NULL, '', '', substr(content, header + 1)
FROM (SELECT *, CASE WHEN substr(content, 2, 13) = 'jobq script .'
                     THEN position(decode('0a', 'hex') IN content) ELSE 0 END AS header
      FROM "jobs__plugin_files") AS pushed;

DROP TABLE "jobs__plugin_files";

-- What the attempts of each type have consumed, for 400 days. The last 16 minutes may still be in the activity table.
CREATE TABLE "jobs__usage" (
  day        timestamptz(3) NOT NULL,                 -- its start, in UTC
  type       text COLLATE "C" NOT NULL,
  attempts   bigint NOT NULL,
  run_micros bigint NOT NULL,
  fuel       bigint NOT NULL,
  PRIMARY KEY (day, type)
);
