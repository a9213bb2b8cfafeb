-- Upgrades a queue from jobq 0.1.0 to 0.2.0.

-- Renames the outcome `given_back` to `requeued`, and the column for a paused daemon to match.

-- This reads every attempt once, but writes only the few that were requeued. No other table has the word: the activity
-- table stores outcomes as numbers, and trials record only failures.
UPDATE "jobs__attempts" SET outcome = 'requeued' WHERE outcome = 'given_back';

ALTER TABLE "jobs__daemons" RENAME COLUMN drained_at TO paused_at;

-- Records which jobs have untrusted input, and simplifies trials: one completed job now ends them.

-- Whether the job was enqueued, replaced or signalled by someone who may not take its handler out of service. SQLite
-- stores 0 and 1 in a row's header, so the payload still comes last.
ALTER TABLE "jobs" ADD COLUMN untrusted INTEGER NOT NULL DEFAULT 0;

UPDATE "jobs__versions" SET state = 'good' WHERE state = 'trial' AND good > 0;
DELETE FROM "jobs__spent" WHERE (type, digest) IN (SELECT type, digest FROM "jobs__versions" WHERE state = 'good');

ALTER TABLE "jobs__versions" DROP COLUMN good;
ALTER TABLE "jobs__versions" DROP COLUMN returned;
ALTER TABLE "jobs__versions" DROP COLUMN all_bad_jobs;

-- The bad attempts of the trial, on jobs with trusted and with untrusted input. Only the former count against it.
ALTER TABLE "jobs__versions" RENAME COLUMN bad_in_a_row TO bad_attempts;
ALTER TABLE "jobs__versions" ADD COLUMN bad_untrusted INTEGER NOT NULL DEFAULT 0;

-- Finds the attempts in which the sandbox denied something, without reading their whole logs.
CREATE INDEX "jobs__denials" ON "jobs__logs" (seq, lease) WHERE level = 'denial';

-- Lets `jobq reload` reach the daemons, and lets them report the state of their settings.

-- How many reloads have been requested from the daemon.
ALTER TABLE "jobs__daemons" ADD COLUMN requested_reloads INTEGER NOT NULL DEFAULT 0;

-- JSON: the outcome of the daemon's latest reload.
ALTER TABLE "jobs__daemons" ADD COLUMN settings TEXT NOT NULL DEFAULT '{}';

-- Stores the rules of each attempt, so that a daemon with other settings can end it.

-- The rules are JSON, and take the place of the padding's first spaces. They are valid only while the job is running.
-- A new column would come after the payload, and filling it would move the whole payload.
--
ALTER TABLE "jobs" RENAME COLUMN padding TO rules;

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

-- Replaces pushed plugins with deployments, and keeps each type's usage.

-- The latest ten versions of each deployed job type.
CREATE TABLE "jobs__deployments" (
  type           TEXT NOT NULL,
  number         INTEGER NOT NULL,                    -- counts the type's versions, from 1
  digest         BLOB NOT NULL,                       -- of the code, settings and secrets; see the versions table
  deployed_at    INTEGER NOT NULL,
  deployed_by    TEXT NOT NULL,
  extension      TEXT NOT NULL,                       -- js, ts, py, pyz or wasm
  code_digest    BLOB NOT NULL,                       -- SHA-256 of the code
  settings       TEXT,                                -- a JSON object. NULL: it was pushed, and jobq.toml has them
  secret_names   TEXT NOT NULL,                       -- separated by spaces
  sealed_secrets BLOB NOT NULL,                       -- encrypted with a key that only the daemons have
  code           BLOB NOT NULL,                       -- last, so that the other columns can be read without it
  PRIMARY KEY (type, number)
) STRICT;

-- A pushed script follows a line with a NUL, `jobq script .` and its extension.
INSERT INTO "jobs__deployments"
SELECT name, 1, digest, pushed_at, pushed_by,
       CASE WHEN header = 0 THEN 'wasm' ELSE CAST(substr(content, 15, header - 15) AS TEXT) END,
       digest, NULL, '', x'', substr(content, header + 1)
FROM (SELECT *, CASE WHEN substr(content, 2, 13) = CAST('jobq script .' AS BLOB)
                     THEN instr(content, x'0a') ELSE 0 END AS header
      FROM "jobs__plugin_files");

DROP TABLE "jobs__plugin_files";

-- What the attempts of each type have consumed, for 400 days. The last 16 minutes may still be in the activity table.
CREATE TABLE "jobs__usage" (
  day        INTEGER NOT NULL,                        -- its start, in UTC
  type       TEXT NOT NULL,
  attempts   INTEGER NOT NULL,
  run_micros INTEGER NOT NULL,
  fuel       INTEGER NOT NULL,
  PRIMARY KEY (day, type)
) STRICT, WITHOUT ROWID;
